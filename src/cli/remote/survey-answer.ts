// Decodes what survey.sh has printed on one host.
import { z } from 'zod';
import { recordFromJson } from '../../core/layout/fields.ts';
import type { Host } from '../../setup/cluster-file/cluster-spec.ts';
import type { ShellResult } from '../../setup/remote/shell.ts';
import { failureOf } from './node-script.ts';

const RECOVERY = z.object({ id: z.string(), lost: z.array(z.object({ address: z.string() })) });
const WINDOW = z.object({ report: z.object({ round: z.string() }), turn: z.object({}).optional() });

export interface Answer {
  readonly host: Host;
  /** Why it cannot run the command. */
  readonly defect?: string | undefined;
  readonly version?: string | undefined;
  /** After a brief survey, this is only assumed. */
  readonly readsEtcd?: boolean;
  readonly isBrief?: boolean;
  readonly hasAgent?: boolean;
  readonly recovery?: z.infer<typeof RECOVERY> | undefined;
  readonly window?: z.infer<typeof WINDOW> | undefined;
}

export function answerOf(host: Host, cluster: string, result: ShellResult): Answer {
  if (result.kind !== 'exited' || result.code !== 0) return { host, defect: failureOf(result) };
  return decodeSurvey(host, cluster, result.stdout);
}

function decodeSurvey(host: Host, cluster: string, output: string): Answer {
  const [manifest = '', recovery = '', versionLine = '', etcd, agent, window = ''] = output.split('\0');
  const installed = recordFromJson(manifest);
  if (installed?.['cluster'] !== cluster || installed['host'] !== host.name)
    return { host, defect: `setup has not installed it as ${host.name} of ${cluster}` };
  const version = /version (\S+)/.exec(versionLine)?.[1];
  return {
    host,
    version,
    defect: version === undefined && host.roles.includes('database') ? 'kornakctl does not run there' : undefined,
    readsEtcd: etcd === 'yes' || etcd === 'unasked',
    isBrief: etcd === 'unasked',
    hasAgent: agent === 'yes',
    recovery: RECOVERY.safeParse(recordFromJson(recovery)).data,
    window: WINDOW.safeParse(recordFromJson(window)).data,
  };
}
