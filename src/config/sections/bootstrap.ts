import { isRecord } from '../../core/basics/json-record.ts';
import { isUnsafe } from '../../core/config-change/invalid-values.ts';
import type { BootstrapMethod } from '../../core/model/user-programs.ts';
import { decodeDynamicConfig, type DynamicConfig } from '../../core/settings/dynamic-config.ts';
import { serverParameters } from '../../core/settings/server-parameters.ts';
import { requirementOf } from '../../core/settings/setting-problem.ts';
import { decodeBootstrapMethod } from '../decode/decode-methods.ts';
import type { Finding } from '../finding.ts';
import { refuse, warn } from '../report.ts';
import { kind, type Place, section, type ValuesOf } from '../settings/declaration.ts';
import { command, freeMap, lines } from '../settings/kinds.ts';
import { readOptionList } from '../values/option-list.ts';
import { DYNAMIC_SECTION } from './dynamic.ts';

const INITDB_FORBIDDEN = ['pgdata', 'nosync', 'pwfile', 'pwprompt', 'sync-only', 'version'];

const SETTINGS = {
  dcs: freeMap({ ...DYNAMIC_SECTION, default: {} }),
  /** undefined: initdb. */
  method: kind({ types: ['text'] }, (_, { report }): BootstrapMethod | undefined => decodeBootstrapMethod(report))({
    key: 'method',
    default: 'initdb',
    description: 'initdb, or the name of another section of bootstrap that has a command.',
  }),
  initdbArguments: kind(
    { types: ['list', 'map'] },
    parseInitdbOptions,
  )({
    key: 'initdb',
    default: [],
    description:
      'Options for initdb. Data checksums are on unless it has no-data-checksums. Without an auth option or pg_hba, logins through loopback need a password, and the socket uses peer authentication. If the agent could then not log in, it refuses to create the cluster.',
  }),
  pgHba: lines({
    key: 'pg_hba',
    description: "Lines appended to the new cluster's pg_hba.conf, unless postgresql.pg_hba replaces the file.",
  }),
  postBootstrap: command({
    key: 'post_bootstrap',
    aliases: ['post_init'],
    description:
      'Command run once on a new cluster, with a connection string as its argument. If it fails, the bootstrap fails.',
  }),
};

export interface BootstrapConfig extends ValuesOf<typeof SETTINGS> {
  /** `dcs`, decoded. */
  readonly dynamic: DynamicConfig;
  readonly pgHba: readonly string[];
}

const SECTION = section(SETTINGS, {
  ignored: {
    users: { key: 'users', types: ['map'], description: 'Ignored, as in Patroni 4. Create users in post_bootstrap.' },
  },
  finish,
})({ key: 'bootstrap', effect: 'new cluster', description: 'How to create a new cluster. Not used afterwards.' });

/** An existing cluster does not need this section, so its errors are tolerated. The member then cannot create a cluster. */
export const BOOTSTRAP: typeof SECTION = {
  ...SECTION,
  decode(value, { path, report }) {
    const findings: Finding[] = [];
    const config = SECTION.decode(value, { path, report: { ...report, findings } });
    for (const found of findings)
      report.findings.push(found.severity === 'error' ? { ...found, severity: 'warning', isTolerated: true } : found);
    return findings.some(({ severity }) => severity === 'error') ? undefined : config;
  },
};

/** The errors that make the section unusable. */
export function bootstrapErrors(findings: readonly Finding[]): readonly Finding[] {
  return findings.filter(({ isTolerated, path }) => isTolerated === true && path.split('.')[0] === SECTION.key);
}

function finish(values: ValuesOf<typeof SETTINGS>, { path, report }: Place): BootstrapConfig {
  const dynamic = decodeDynamicConfig(values.dcs).config;
  const parameters = serverParameters({}, dynamic, { listenAddresses: '', port: 0, clusterName: '', majorVersion: 0 });
  // A new cluster has failsafe mode on by default.
  const { problems } = decodeDynamicConfig({ failsafe_mode: true, ...values.dcs });
  for (const problem of [...problems, ...parameters.problems]) {
    const where = [...path, 'dcs', ...problem.path];
    // A typing error must not create a cluster without the protection that was asked for.
    if (isUnsafe(problem)) refuse(report, 'invalidValue', { path: where, reason: requirementOf(problem) });
    else warn(report, 'invalidValue', { path: where, reason: problem.reason });
  }
  return { ...values, dynamic, pgHba: values.pgHba ?? [] };
}

function parseInitdbOptions(value: unknown, { path, report }: Place): readonly string[] {
  const options = readOptionList(value, INITDB_FORBIDDEN);
  for (const reason of options.problems) refuse(report, 'invalidValue', { path, reason });
  if (options.arguments.includes('--no-sync'))
    warn(report, 'ignoredSetting', { path, reason: 'option no-sync could lose the new cluster in a crash; ignored' });
  const declinesChecksums = [value].flat().some((item) => isRecord(item) && item['data-checksums'] === false);
  return [
    ...options.arguments.filter((argument) => argument !== '--no-sync'),
    ...(declinesChecksums ? ['--no-data-checksums'] : []),
  ];
}
