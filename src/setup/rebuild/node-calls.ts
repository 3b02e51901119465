// What a rebuild asks kornakctl on a node, which can reach the repository and etcd. The request travels on standard input.
import { z } from 'zod';
import type { JsonRecord } from '../../core/model/json-record.ts';
import { REBUILD_ERRORS } from '../../errors/features/rebuild.ts';
import type { Problem } from '../../errors/problem.ts';
import { SAVED_SETTINGS } from '../../features/backup/saved-settings.ts';
import { Refusal } from '../../system/refusal.ts';
import { lastLines } from '../../system/run-program.ts';
import { type Host, hostLabel } from '../cluster-file/cluster-spec.ts';
import { jsonOf, kornakctl } from '../observe/live-cluster.ts';
import { accessProblem } from '../observe/observe.ts';
import type { ShellFor } from '../remote/connections.ts';
import { printText } from '../remote/shell.ts';

const CALL_MS = 300_000;
const MAP = z.record(z.string(), z.unknown());
const FAILURE = z.object({ error: z.string(), code: z.string(), hint: z.string() });

export const SOURCE_REQUEST = z.object({ cluster: z.string(), backup: MAP, time: z.string().optional() });
/** With `config`, it writes /config unless a restore has begun. `mustBeNew`: no agent of this rebuild has run yet. */
export const STATE_REQUEST = z.object({ config: MAP.optional(), mustBeNew: z.boolean().optional() });

const SOURCE = z.object({
  majorVersion: z.number(),
  backup: z.object({ label: z.string(), bytes: z.number() }),
  lastWalAt: z.string(),
  /** Those that have backups. `isSecond` is its place in the given file. */
  repositories: z.array(
    z.object({
      location: z.string(),
      isSecond: z.boolean(),
      /** When each finished, oldest first. */
      fullBackupsMs: z.array(z.number()),
      saved: SAVED_SETTINGS.optional(),
    }),
  ),
  notes: z.array(z.string()),
});
export type Source = z.infer<typeof SOURCE>;

const STATE = z.object({
  phase: z.enum(['empty', 'restoring', 'starting', 'restored']),
  members: z.array(z.string()),
  config: MAP,
  progress: z.string(),
});
export type RestoreState = z.infer<typeof STATE>;

interface Node {
  readonly host: Host;
  readonly shellFor: ShellFor;
}

export function readSource(node: Node, request: z.infer<typeof SOURCE_REQUEST>): Promise<Source> {
  const command = 'runuser -u postgres -- kornakctl setup rebuild-source';
  return call(node, { work: 'read the repository', command, request }, SOURCE);
}

export function restoreState(node: Node, request: z.infer<typeof STATE_REQUEST> = {}): Promise<RestoreState> {
  return call(node, { work: 'use etcd', command: kornakctl('setup', 'rebuild-state'), request }, STATE);
}

/** The error that a command has printed as JSON. */
export function problemIn(output: string): Problem | undefined {
  const { data } = FAILURE.safeParse(jsonOf(output));
  return data && { code: data.code as Problem['code'], message: data.error, hint: data.hint };
}

async function call<Answer>(
  { host, shellFor }: Node,
  { work, command, request }: { readonly work: string; readonly command: string; readonly request: JsonRecord },
  schema: z.ZodType<Answer>,
): Promise<Answer> {
  const result = await shellFor(host).run(`${printText(JSON.stringify(request))} | ${command}`, CALL_MS);
  if (result.kind !== 'exited') throw new Refusal(accessProblem(host, result));
  const { data } = schema.safeParse(jsonOf(result.stdout));
  if (data !== undefined) return data;
  const detail = lastLines(result.stderr, 3) || 'its answer has an unknown format';
  throw new Refusal(problemIn(result.stdout) ?? REBUILD_ERRORS.nodeFailed({ host: hostLabel(host), work, detail }));
}
