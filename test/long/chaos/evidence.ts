// Saves the logs of a failed round.
import { mkdirSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { logTime } from './round.ts';

const CHAIN_MAX = 60;
const LINE_MAX = 220;
/** Lines are still written while the logs are read. */
const READING_MS = 5_000;
const ARTIFACTS = resolve(import.meta.dirname, '../../../build/chaos');

export interface Witness {
  readonly name: string;
  log(): Promise<string>;
}

/** The members' log lines since then, sorted by time, to explain a slow recovery. */
export async function chainOf(
  witnesses: readonly Witness[],
  since: string,
  linesMax = CHAIN_MAX,
): Promise<readonly string[]> {
  // An agent whose clock jumped ahead has logged lines with future dates.
  const now = logTime(new Date(Date.now() + READING_MS));
  const isMeant = (at: string): boolean => at >= since && at <= now;
  const logs = await Promise.all(
    witnesses.map(async (member) =>
      (await member.log())
        .split('\n')
        .filter(
          (line) => /^\d{4}-\d\d-\d\d .* (INFO|WARNING|ERROR): /.test(line) && isMeant(line.slice(0, since.length)),
        )
        .map((line) => `  ${line.slice(0, since.length)} ${member.name} ${line.slice(since.length + 1, LINE_MAX)}`),
    ),
  );
  return logs.flat().toSorted().slice(0, linesMax);
}

/** Returns the directory. `more` holds additional files by name. */
export async function keepLogs(
  name: string,
  witnesses: readonly Witness[],
  more: Readonly<Record<string, string>>,
): Promise<string> {
  const dir = join(ARTIFACTS, name);
  mkdirSync(dir, { recursive: true });
  for (const member of witnesses) writeFileSync(join(dir, `${member.name}.log`), await member.log());
  for (const [file, text] of Object.entries(more)) writeFileSync(join(dir, file), text);
  return dir;
}
