// Decides which copy of a shared secret is newer: that of the directory, the encrypted file or the hosts. It does no I/O.
// Each change of a file adds a revision id. A copy is at least as new as another if it has all of the other's ids.
import { z } from 'zod';
import { TEAM_ERRORS } from '../../errors/features/team.ts';
import { SETUP_ERRORS } from '../../errors/features/setup.ts';
import { Refusal } from '../../system/refusal.ts';
import { storedFile } from '../../system/stored-file.ts';
import { type LeavingHost, ownFile } from '../observe/facts.ts';
import { sha256 } from '../observe/host-facts.ts';
import { PATHS } from '../render/layout.ts';
import { APPLIED_REVISIONS, HISTORY_FILE, type Secrets } from '../render/secrets.ts';
import { fingerprint } from './history.ts';
import {
  APPLIED_FILE,
  CA_REPLACEMENT_FILE,
  HOSTS_FILE,
  KEPT_DIR,
  RECIPIENTS_FILE,
  REPLACEMENT_FILE,
  REVISIONS_FILE,
} from './names.ts';

/** The current id is the last. A removed file has no checksum. */
const REVISION = z.object({ ids: z.array(z.string()), sha256: z.string().optional() });
const REVISIONS = storedFile({
  version: 1,
  schema: z.object({ files: z.record(z.string(), REVISION) }),
  ifUnreadable: ({ path, detail }) =>
    SETUP_ERRORS.cannotAccess({ path, detail: `${detail}; move it out of the secrets directory` }),
  layout: 'line',
});
const APPLIED_IDS = z.object({ files: z.record(z.string(), z.string()) });
const APPLIED = storedFile({ version: 1, schema: APPLIED_IDS, ifUnreadable: 'ignore', layout: 'indented' });
/** Setup derives these from the cluster file and the hosts. */
const DERIVED = [HOSTS_FILE, HISTORY_FILE, RECIPIENTS_FILE];
/** The hosts do not track these, because a command can change them after its last step. */
const RECORDS = new Set([...DERIVED, REPLACEMENT_FILE, CA_REPLACEMENT_FILE]);

type Revision = z.output<typeof REVISION>;
type Revisions = ReadonlyMap<string, Revision>;

interface Copy extends Revision {
  readonly content: string | undefined;
}

/** False for what concerns only this machine, for hidden files and editors' backups, and for paths outside the directory. */
export function isShared(name: string): boolean {
  const parts = name.split('/');
  return name !== APPLIED_FILE && parts[0] !== KEPT_DIR && parts.every((part) => !/^$|^\.|~$|\p{Cc}/u.test(part));
}

/** What belongs in the encrypted file. A personal age key does not, nor does a binary file, which reading as text has changed. */
export function sharedPart(secrets: Secrets): Secrets {
  return new Map([...secrets].filter(([name, content]) => isShared(name) && !/AGE-SECRET-KEY-|\uFFFD/.test(content)));
}

/** Gives each new, changed or `removed` file its next revision. */
export function revised(secrets: Secrets, removed: readonly string[] = []): Secrets {
  const revisions = new Map(revisionsIn(secrets));
  const kept = new Map([...secrets].filter(([name]) => !removed.includes(name)));
  for (const name of sharedPart(secrets).keys()) {
    const content = kept.get(name);
    const checksum = content === undefined ? undefined : sha256(content);
    const { ids, sha256: before }: Revision = revisions.get(name) ?? { ids: [] };
    if (name === REVISIONS_FILE || checksum === before) continue;
    // The id is not random, so that the same change on two machines is one revision.
    revisions.set(name, { ids: [...ids, fingerprint(checksum ?? '', `${name} ${ids.join()}`)], sha256: checksum });
  }
  return withRevisions(kept, revisions);
}

/** The directory with what is newer in the encrypted file, and a copy of what that replaces. Throws Refusal for a conflict. */
export function mergeSecrets(local: Secrets, shared: Secrets, dir: string): Secrets {
  const ours = copiesIn(local);
  const theirs = copiesIn(shared);
  const newest = new Map(ours);
  const conflicts: string[] = [];
  for (const [name, copy] of theirs) {
    const newer = newerCopy(name, ours.get(name) ?? copy, copy);
    if (newer === undefined) conflicts.push(name);
    else newest.set(name, newer);
  }
  if (conflicts.length > 0) throw new Refusal(TEAM_ERRORS.conflict({ dir, names: conflicts.join(', ') }));
  const contents = new Map([...local, ...[...newest].map(([name, { content }]) => [name, content] as const)]);
  const copies = [...local]
    .filter(([name, content]) => contents.get(name) !== content && !RECORDS.has(name))
    .map(([name, content]) => [`${KEPT_DIR}/${name}`, content] as const);
  const present = [...contents].filter((entry): entry is [string, string] => entry[1] !== undefined);
  const revisions = new Map([...newest].filter(([, copy]) => !isMissing(copy)));
  // A map keeps the first position of a key, so the copies are saved first.
  return withRevisions(new Map([...copies, ...present, ...copies]), revisions);
}

/** Undefined if both have changed, and only the operator can choose. */
function newerCopy(name: string, ours: Copy, theirs: Copy): Copy | undefined {
  if (isMissing(theirs)) return ours;
  if (hasAll(theirs, ours)) return theirs;
  if (hasAll(ours, theirs)) return isMissing(ours) ? theirs : ours;
  const isReplaceable = ours.content === undefined || DERIVED.includes(name) || name.startsWith('hosts/');
  if (!isReplaceable && ours.content.trimEnd() !== theirs.content?.trimEnd()) return undefined;
  return { ...theirs, ids: [...ours.ids.filter((id) => !theirs.ids.includes(id)), ...theirs.ids] };
}

/** Whether the file was deleted by hand. That may be an accident, so it does not count as a change. */
function isMissing(copy: Copy): boolean {
  return copy.content === undefined && copy.sha256 !== undefined;
}

function hasAll(revision: Revision | undefined, { ids }: Revision): boolean {
  return ids.every((id) => revision?.ids.includes(id) === true);
}

export function hasAllRevisions(secrets: Secrets, others: Secrets): boolean {
  const own = revisionsIn(secrets);
  return [...revisionsIn(others)].every(([name, revision]) => hasAll(own.get(name), revision));
}

/** Adds the nodes' record of the current revisions. */
export function withAppliedRevisions(secrets: Secrets): Secrets {
  const current = revised(secrets);
  const tracked = [...revisionsIn(current)].filter(([name]) => !RECORDS.has(name));
  const files = Object.fromEntries(tracked.flatMap(([name, { ids }]) => ids.slice(-1).map((id) => [name, id])));
  return new Map(current).set(APPLIED_REVISIONS, APPLIED.text({ files }));
}

/** The files of which a host was given a revision that `secrets` lacks. */
export function newerOnHosts(secrets: Secrets, hosts: readonly LeavingHost[]): readonly string[] {
  const own = revisionsIn(secrets);
  const names = hosts
    .flatMap(({ facts }) => ownFile(facts, PATHS.secretsRevisions) ?? [])
    .flatMap((text) => {
      const data = APPLIED.parse(text);
      if (data === undefined) return `possibly all, because ${PATHS.secretsRevisions} is unreadable`;
      return Object.entries(data.files).flatMap(([name, id]) => (hasAll(own.get(name), { ids: [id] }) ? [] : name));
    });
  return [...new Set(names.map((name) => (name.startsWith('hosts/') ? "the hosts' certificates" : name)))];
}

function copiesIn(secrets: Secrets): ReadonlyMap<string, Copy> {
  const revisions = [...revisionsIn(revised(secrets))].filter(([name]) => isShared(name));
  return new Map(revisions.map(([name, revision]) => [name, { ...revision, content: secrets.get(name) }]));
}

function revisionsIn(secrets: Secrets): Revisions {
  return new Map(Object.entries(REVISIONS.parse(secrets.get(REVISIONS_FILE), REVISIONS_FILE)?.files ?? {}));
}

function withRevisions(secrets: Secrets, revisions: Revisions): Secrets {
  const names = [...revisions.keys()].toSorted();
  // Parsing drops the content of a copy.
  const files = Object.fromEntries(names.map((name) => [name, REVISION.parse(revisions.get(name))]));
  return new Map(secrets).set(REVISIONS_FILE, REVISIONS.text({ files }));
}
