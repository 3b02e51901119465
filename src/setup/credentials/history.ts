// Tells an edited secret from an outdated one. The nodes and the directory each keep a fingerprint of every value that they have had.
import { pbkdf2Sync } from 'node:crypto';
import { join } from 'node:path';
import { z } from 'zod';
import { SECRETS_ERRORS } from '../../errors/features/secrets.ts';
import { Refusal } from '../../system/refusal.ts';
import { shellCommand } from '../../system/shell-quote.ts';
import { storedFile } from '../../system/stored-file.ts';
import type { ClusterSpec } from '../cluster-file/cluster-spec.ts';
import { type Catalog, type LeavingHost, ownFile } from '../observe/facts.ts';
import { PATHS } from '../render/layout.ts';
import { certificatesOf, HISTORY_FILE, secretLine, type Secrets } from '../render/secrets.ts';
import { passwordsOnHosts, userPasswordName } from './complete-secrets.ts';
import { namedSecrets } from './from-hosts.ts';
import { CLUSTER_PASSWORDS, dashboardLogins, KEPT_DIR, secretNamesIn } from './names.ts';
import { isVerifierOf, saltOf } from '../../postgres/access/sql/password-verifier.ts';
import { nextName } from './secrets-replacement.ts';

export interface Comparison {
  readonly spec: ClusterSpec;
  /** The file that the hosts have, which names their secrets. */
  readonly previous: ClusterSpec;
  readonly dir: string;
  readonly stored: Secrets;
  readonly hosts: readonly LeavingHost[];
  readonly catalog: Pick<Catalog, 'verifiers'> | undefined;
}

interface Reconciled {
  readonly secrets: Secrets;
  readonly warnings: readonly string[];
}

/** Each entry is `FINGERPRINT NAME`. */
type History = readonly string[];

const HISTORY = z.object({ entries: z.array(z.string()) });
/** Without a history, setup warns of each value that it replaces, and keeps a copy of each outdated file. */
const FILE = storedFile({ version: 1, schema: HISTORY, ifUnreadable: 'ignore', layout: 'indented' });
/** As in a SCRAM verifier, because people choose some of the values. */
const ITERATIONS = 4096;

/**
 * Gives the `completed` secrets the hosts' value of each outdated one, then those in `replacing`, and the history. Keeps a copy of
 * what is overridden. Throws Refusal for an edited password that only `setup replace-secrets` can change.
 */
export function reconcileSecrets(
  completed: Secrets,
  comparison: Comparison,
  replacing: Secrets = new Map(),
): Reconciled {
  const { dir, stored } = comparison;
  const outdated = new Map([...outdatedPasswords(comparison), ...outdatedNamedSecrets(comparison)]);
  const edited = [...changesOnHosts(comparison)].map(({ name }) => name).filter((name) => !outdated.has(name));
  const overridden = [...outdated.keys(), ...unusedCertificates(completed, comparison)];
  const copies = overridden.map((name) => [`${KEPT_DIR}/${name}`, stored.get(name) ?? ''] as const);
  // A map keeps the first position of a key, so the copies are saved first.
  const secrets = new Map([...copies, ...completed, ...copies, ...outdated, ...replacing]);
  const warning = `The hosts have other values than these files, and do not get them: ${overridden.join(', ')}. Applying updates the files, and keeps their old contents in ${join(dir, KEPT_DIR)}.`;
  return {
    secrets: secrets.set(HISTORY_FILE, historyWith(secrets, comparison)),
    warnings: [
      ...(overridden.length === 0 ? [] : [warning]),
      ...[...new Set(edited)].map((name) => `${join(dir, name)} replaces the value that the hosts have.`),
      ...userPasswordMismatches(comparison),
      ...dashboardEdits(comparison),
    ],
  };
}

function historyWith(secrets: Secrets, comparison: Comparison): string {
  const { spec, previous, hosts } = comparison;
  const names = [
    ...CLUSTER_PASSWORDS.keys(),
    ...secretNamesIn(spec),
    ...dashboardLogins(spec).map(({ passwordFile }) => passwordFile),
  ];
  const current = [secrets, passwordsOnHosts(hosts), namedSecrets(previous, hosts)].flatMap((values) =>
    names.filter((name) => values.has(name)).map((name) => entryOf(values, name)),
  );
  return historyText([...wholeHistory(comparison), ...current]);
}

/** The files to save for passwords that the cluster already uses. Empty if `stored` has them all. */
export function withAppliedPasswords(stored: Secrets, passwords: Secrets): Secrets {
  const changed = [...passwords].filter(([name]) => secretLine(stored, name) !== secretLine(passwords, name));
  const names = changed.map(([name]) => name);
  const copies = [...stored].flatMap(([name, old]) =>
    names.includes(name) ? [[`${KEPT_DIR}/${name}`, old] as const] : [],
  );
  // Without their entries, these values would look like edits after the next rotation on a node.
  const entries = names.filter((name) => CLUSTER_PASSWORDS.has(name)).map((name) => entryOf(passwords, name));
  const history = [HISTORY_FILE, historyText([...historyIn(stored.get(HISTORY_FILE)), ...entries])] as const;
  return new Map([...copies, ...(entries.length === 0 ? [] : [history]), ...changed]);
}

function historyText(history: History): string {
  return FILE.text({ entries: [...new Set(history)].toSorted() });
}

/** The stored files that their host neither has nor gets. */
function unusedCertificates(secrets: Secrets, { spec, stored, hosts }: Comparison): readonly string[] {
  return hosts
    .flatMap((host) => certificatesOf(host, spec).map((certificate) => ({ ...certificate, facts: host.facts })))
    .flatMap(({ name, path, facts }) =>
      ['crt', 'key'].map((type) => ({ name: `${name}.${type}`, installed: ownFile(facts, `${path}.${type}`) })),
    )
    .filter(
      ({ name, installed }) =>
        installed !== undefined && ![undefined, installed, secrets.get(name)].includes(stored.get(name)),
    )
    .map(({ name }) => name);
}

function* outdatedPasswords(comparison: Comparison): Generator<readonly [string, string]> {
  const { dir, stored, hosts } = comparison;
  const used = passwordsOnHosts(hosts);
  for (const [name, kind] of CLUSTER_PASSWORDS) {
    const value = used.get(name);
    if (value === undefined || !stored.has(name) || secretLine(stored, name) === secretLine(used, name)) continue;
    if (isNew(name, comparison))
      throw new Refusal(SECRETS_ERRORS.passwordEdited({ path: join(dir, name), name, kind }));
    yield [name, value];
  }
}

/** A directory that has had the hosts' value is up to date, so an earlier value in it was put back on purpose. */
function* outdatedNamedSecrets(comparison: Comparison): Generator<readonly [string, string]> {
  const { stored } = comparison;
  const own = historyIn(stored.get(HISTORY_FILE));
  const whole = wholeHistory(comparison);
  for (const { name, used } of changesOnHosts(comparison)) {
    const theirs = entryOf(used, name);
    // A value that no history has was written on the host by hand, which setup corrects.
    if (whole.includes(entryOf(stored, name)) && whole.includes(theirs) && !own.includes(theirs))
      yield [name, used.get(name) ?? ''];
  }
}

/** The secrets that the file names, once for each host that has another value. */
function* changesOnHosts({
  spec,
  previous,
  stored,
  hosts,
}: Comparison): Generator<{ readonly name: string; readonly used: Secrets }> {
  for (const used of hosts.map((host) => namedSecrets(previous, [host])))
    for (const name of secretNamesIn(spec))
      if (used.has(name) && stored.has(name) && secretLine(used, name) !== secretLine(stored, name))
        yield { name, used };
}

/** Only the operator knows which of the two the applications have. */
function* userPasswordMismatches({ spec, dir, stored, catalog }: Comparison): Generator<string> {
  for (const user of new Set(spec.users.map((each) => each.name))) {
    const name = userPasswordName(user);
    const verifier = catalog?.verifiers?.[user];
    const passwords = [name, nextName(name)].map((each) => secretLine(stored, each)).filter((each) => each !== '');
    if (!stored.has(name) || saltOf(verifier) === undefined || passwords.some((each) => isVerifierOf(verifier, each)))
      continue;
    const path = join(dir, name);
    const command = shellCommand('kornakctl', '-c', 'FILE', 'user', 'password', user, '--password-file', path);
    const removal = spec.recipients.length === 0 ? '' : ` with "kornakctl setup sync-secrets FILE --remove ${name}"`;
    yield `PostgreSQL has another password for ${user} than ${path}. If the file is outdated, replace it, or delete it${removal}. After an edit or a restore, run: ${command}`;
  }
}

function* dashboardEdits(comparison: Comparison): Generator<string> {
  const { spec, dir } = comparison;
  for (const { passwordFile, hashFile } of dashboardLogins(spec))
    if (isNew(passwordFile, comparison) && !isNew(hashFile, comparison))
      yield `${join(dir, passwordFile)} was edited, but the dashboard uses ${hashFile}. Write the output of "kornakctl hash-password" there.`;
}

/** Whether the stored value is known never to have been applied. Releases before 0.6 kept no history. */
function isNew(name: string, comparison: Comparison): boolean {
  if (!comparison.stored.has(name)) return false;
  const known = wholeHistory(comparison).filter((entry) => entry.endsWith(` ${name}`));
  return known.length > 0 && !known.includes(entryOf(comparison.stored, name));
}

function wholeHistory({ stored, hosts }: Comparison): History {
  return [stored.get(HISTORY_FILE), ...hosts.map(({ facts }) => ownFile(facts, PATHS.secretsHistory))].flatMap(
    historyIn,
  );
}

function historyIn(text: string | undefined): History {
  return FILE.parse(text)?.entries ?? [];
}

function entryOf(secrets: Secrets, name: string): string {
  return `${fingerprint(secretLine(secrets, name), name)} ${name}`;
}

export function fingerprint(value: string, salt: string): string {
  return pbkdf2Sync(value, `kornak ${salt}`, ITERATIONS, 8, 'sha256').toString('hex');
}
