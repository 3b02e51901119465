// The recent crashes of this member's PostgreSQL. The agent writes the file, and the alerts and doctor read it.
import { constants } from 'node:os';
import { join } from 'node:path';
import { z } from 'zod';
import { storedFile } from '../../../system/stored-file.ts';
import type { FileOwner } from '../../../system/write-file.ts';
import { parsedPart } from '../../access/sql/statement-kinds.ts';

const CRASH = z.object({
  process: z.string(),
  pid: z.number(),
  /** Both `signal` and `exit_code` are unknown for a postmaster that an earlier agent started. */
  signal: z.number().optional(),
  exit_code: z.number().optional(),
  /** The commands that it was running, such as `UPDATE`. */
  statement: z.string().optional(),
  user: z.string().optional(),
  database: z.string().optional(),
  at_ms: z.number(),
  /** Whether the kernel's out-of-memory killer explains it. Undefined if the kernel does not say. */
  is_out_of_memory: z.boolean().optional(),
});
const FILE = storedFile({ version: 1, schema: z.object({ crashes: z.array(CRASH) }), ifUnreadable: 'ignore' });
const NAME = 'crashes.json';
export const CRASHES_MAX = 50;

export type Crash = Readonly<z.output<typeof CRASH>>;
export type ProcessEnd = Pick<Crash, 'process' | 'pid' | 'signal' | 'exit_code' | 'statement'>;

/** Oldest first. */
export async function readCrashes(stateDir: string): Promise<readonly Crash[]> {
  const { crashes = [] } = (await FILE.read(join(stateDir, NAME))) ?? {};
  // Kornak 0.13 and older stored the statement's text.
  return crashes.map((it) =>
    it.statement === undefined ? it : { ...it, statement: parsedPart(it.statement, 'none') },
  );
}

export async function addCrashes(
  stateDir: string,
  owner: FileOwner | undefined,
  added: readonly Crash[],
): Promise<void> {
  const crashes = [...(await readCrashes(stateDir)), ...added].slice(-CRASHES_MAX);
  await FILE.write(join(stateDir, NAME), { crashes }, owner);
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
