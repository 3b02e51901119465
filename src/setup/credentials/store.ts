// Loads and stores a cluster's secrets: in the directory, and also in the encrypted file if the cluster file has recipients.
import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { TEAM_ERRORS } from '../../errors/features/team.ts';
import { Refusal } from '../../system/refusal.ts';
import { storedFile } from '../../system/stored-file.ts';
import type { Recipient } from '../cluster-file/secrets-section.ts';
import type { Secrets } from '../render/secrets.ts';
import { readSecrets, removeSecrets, saveSecrets } from './directory.ts';
import { encryptedFileOf, readEncrypted, type Team, writeEncrypted } from './encrypted-file.ts';
import { RECIPIENTS_FILE, REVISIONS_FILE } from './names.ts';
import { hasAllRevisions, mergeSecrets, revised, sharedPart } from './revisions.ts';

const RECIPIENTS = z.object({ recipients: z.array(z.object({ name: z.string(), key: z.string() })) });
const FILE = storedFile({ version: 1, schema: RECIPIENTS, ifUnreadable: 'ignore', layout: 'indented' });

interface Copies {
  readonly local: Secrets;
  readonly shared: Secrets;
  /** The newest of both, with the cluster file's recipients. */
  readonly current: Secrets;
  /** Those for whom the secrets were last encrypted. The directory remembers them if an old branch is checked out. */
  readonly lastRecipients: readonly Recipient[];
}

/** Reads the directory and the encrypted file. Throws Refusal. */
export async function readCopies(dir: string, team: Team): Promise<Copies> {
  const local = await readSecrets(dir);
  const shared = await readEncrypted(encryptedFileOf(dir), team);
  const merged = mergeSecrets(local, shared, dir);
  const lastRecipients = FILE.parse(merged.get(RECIPIENTS_FILE))?.recipients ?? [];
  const record = FILE.text({ recipients: team.recipients });
  return { local, shared, lastRecipients, current: revised(new Map(merged).set(RECIPIENTS_FILE, record)) };
}

/** Returns the newest secrets, and writes nothing. */
export async function loadSecrets(dir: string, team: Team): Promise<Secrets> {
  return team.recipients.length === 0 ? readSecrets(dir) : (await readCopies(dir, team)).current;
}

/** Saves `changes`, and deletes `removed`. The encrypted file is rewritten only if its contents change, to keep git clean. */
export async function storeSecrets(
  dir: string,
  team: Team,
  changes: Secrets,
  removed: readonly string[] = [],
): Promise<void> {
  if (team.recipients.length === 0) {
    await saveSecrets(dir, changes);
    return removeSecrets(dir, removed);
  }
  const { local, shared, current } = await readCopies(dir, team);
  // A plan saves all that it has loaded, which would undo a "git pull" during its prompt.
  if (changes.has(REVISIONS_FILE) && !hasAllRevisions(changes, current))
    throw new Refusal(TEAM_ERRORS.changedMeanwhile({ dir }));
  const next = revised(new Map([...changes, ...current, ...changes]), removed);
  await updateDirectory(dir, local, current);
  await updateDirectory(dir, current, next);
  if (!isUpToDate(shared, next)) await writeEncrypted(encryptedFileOf(dir), team, sharedPart(next));
}

export function isUpToDate(copy: Secrets, current: Secrets): boolean {
  return isDeepStrictEqual(sharedPart(copy), sharedPart(current));
}

/** Writes the revisions last. After an interruption, an old value would otherwise look like a new edit. */
async function updateDirectory(dir: string, before: Secrets, after: Secrets): Promise<void> {
  const removed = [...before.keys()].filter((name) => !after.has(name));
  await saveSecrets(dir, new Map([...after].filter(([name]) => name !== REVISIONS_FILE)));
  await removeSecrets(dir, removed);
  await saveSecrets(dir, after);
}
