// The recent crashes of this member's PostgreSQL. The agent writes the file, and the alerts and doctor read it.
import { constants } from 'node:os';
import { join } from 'node:path';
import { countField, isList, recordFromJson, textField } from '../../../core/layout/fields.ts';
import { isRecord } from '../../../core/model/json-record.ts';
import { type FileOwner, readIfPresent, writeFileIfChanged } from '../../../system/write-file.ts';
import type { SessionOwner } from '../../access/processes/server-children.ts';

/** Both `signal` and `exit_code` are unknown for a postmaster that an earlier agent started. */
export interface ProcessEnd {
  readonly process: string;
  readonly pid: number;
  readonly signal?: number | undefined;
  readonly exit_code?: number | undefined;
  /** The start of what it was running, without literal values. */
  readonly statement?: string | undefined;
}

export interface Crash extends ProcessEnd, SessionOwner {
  readonly at_ms: number;
  /** Whether the kernel's out-of-memory killer explains it. Undefined if the kernel does not say. */
  readonly is_out_of_memory?: boolean | undefined;
}

export const CRASHES_MAX = 50;
const FILE = 'crashes.json';
const VERSION = 1;

/** Oldest first. Entries that this version does not understand are left out. */
export async function readCrashes(stateDir: string): Promise<readonly Crash[]> {
  const { version, crashes } = recordFromJson((await readIfPresent(join(stateDir, FILE))) ?? '') ?? {};
  if (version !== VERSION || !isList(crashes)) return [];
  return crashes.filter(isRecord).map((entry) => ({
    process: textField(entry, 'process') ?? 'process',
    pid: countField(entry, 'pid') ?? 0,
    signal: countField(entry, 'signal'),
    exit_code: countField(entry, 'exit_code'),
    statement: textField(entry, 'statement'),
    user: textField(entry, 'user'),
    database: textField(entry, 'database'),
    at_ms: countField(entry, 'at_ms') ?? 0,
    is_out_of_memory: typeof entry['is_out_of_memory'] === 'boolean' ? entry['is_out_of_memory'] : undefined,
  }));
}

export async function addCrashes(
  stateDir: string,
  owner: FileOwner | undefined,
  added: readonly Crash[],
): Promise<void> {
  const crashes = [...(await readCrashes(stateDir)), ...added].slice(-CRASHES_MAX);
  await writeFileIfChanged(
    { path: join(stateDir, FILE), mode: 0o600, owner },
    JSON.stringify({ version: VERSION, crashes }),
  );
}

export function crashText(crash: Crash): string {
  const { process, pid, user, database, statement } = crash;
  const owner = user === undefined ? '' : `, user ${user}, database ${database}`;
  const work = statement === undefined ? '' : `; its last statement was: ${statement}`;
  return `${process} (PID ${pid}${owner}) ${endText(crash)}, ${memoryText(crash)}${work}`;
}

function endText({ signal, exit_code: code }: ProcessEnd): string {
  if (code !== undefined) return `exited with code ${code}`;
  if (signal === undefined) return 'was terminated by an unknown signal';
  const [name] = Object.entries(constants.signals).find(([, number]) => number === signal) ?? [];
  return `was terminated by signal ${signal}${name === undefined ? '' : ` (${name})`}`;
}

function memoryText({ is_out_of_memory: isOut }: Crash): string {
  if (isOut === undefined) return 'and it is unknown whether memory ran out';
  return isOut ? "when memory ran out and the kernel's OOM killer was active" : "not by the kernel's OOM killer";
}
