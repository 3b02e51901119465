// What the state directory records about damaged pages. The agent reads it, so damage counts even while the feature host is down.
import { join } from 'node:path';
import { recordFromJson, textField } from '../../../core/layout/fields.ts';
import { readIfPresent, removeFile, writeFileIfChanged } from '../../../system/write-file.ts';
import { directoryId, FAILURES_FILE, type RecordPlace } from './checksum-failures.ts';

const PASS_FILE = 'damaged-pages.json';
const EVIDENCE = [
  [PASS_FILE, 'a checksum pass has found damaged pages'],
  [FAILURES_FILE, 'PostgreSQL has read a page with a wrong checksum'],
] as const;

/** Records that a checksum pass knows of damage in the data directory with this `directoryId`. Undefined clears that. */
export async function recordPassDamage({ stateDir, runAs }: RecordPlace, directory: string | undefined): Promise<void> {
  const path = join(stateDir, PASS_FILE);
  if (directory === undefined) await removeFile(path);
  else await writeFileIfChanged({ path, mode: 0o600, owner: runAs }, `${JSON.stringify({ version: 1, directory })}\n`);
}

/** Describes the damage of the current data directory. A record from before a clone or a restore does not count. */
export async function knownDamage({ dataDir, stateDir }: RecordPlace): Promise<string | undefined> {
  for (const [file, detail] of EVIDENCE) {
    const text = await readIfPresent(join(stateDir, file));
    if (text === undefined) continue;
    if (textField(recordFromJson(text) ?? {}, 'directory') === (await directoryId(dataDir))) return detail;
  }
  return undefined;
}
