// Nodes that share a backup directory need the same user ID for postgres. Debian's package takes the next free one, which depends
// on what else is installed, so setup creates the account first. It does so even without backups, which may be added later.
import { SETUP_ERRORS } from '../../errors/features/setup.ts';
import type { Problem } from '../../errors/problem.ts';
import { type ClusterSpec, hostLabel, repositoryPaths } from '../cluster-file/cluster-spec.ts';
import { type Observation, type ObservedHost, ownSystemId } from '../observe/facts.ts';
import type { Action } from './step.ts';

/** System accounts are numbered upward from 100 and downward from 999, so these are likely to be free on future hosts too. */
const PREFERRED_IDS = Array.from({ length: 100 }, (_, index) => 543 + index);

function postgresId(names: ReadonlyMap<number, string> | undefined): number | undefined {
  return [...(names ?? [])].find(([, name]) => name === 'postgres')?.[0];
}

/** Those of the node that owns the backups, of a node with data, or of any node. Otherwise, numbers that are free on all nodes. */
function clusterIds({ hosts, leaving }: Observation): Readonly<Record<'uid' | 'gid', number | undefined>> {
  const nodes = [...hosts, ...leaving]
    .filter(({ roles }) => roles.includes('database'))
    .toSorted((a, b) => Number(ownSystemId(a.facts) === undefined) - Number(ownSystemId(b.facts) === undefined))
    .flatMap(({ facts }) => facts?.accounts ?? []);
  const installed = nodes.filter(({ users }) => postgresId(users) !== undefined);
  const model = installed.find(({ users, repositoryUid }) => postgresId(users) === repositoryUid) ?? installed[0];
  if (model !== undefined) return { uid: postgresId(model.users), gid: postgresId(model.groups) };
  // With --local, only the repository shows what the other nodes use. A higher number may be a person's, in a directory service.
  const owners = nodes.flatMap(({ repositoryUid }) => repositoryUid ?? []).filter((id) => id < 1000);
  const uid = [...owners, ...PREFERRED_IDS].find((id) => nodes.every(({ users }) => !users.has(id)));
  return { uid, gid: uid };
}

export function accountActions(
  { roles, facts: { accounts } }: ObservedHost,
  observation: Observation,
): readonly Action[] {
  if (accounts === undefined || roles.every((role) => role === 'etcd') || postgresId(accounts.users) !== undefined)
    return [];
  const { uid, gid } = clusterIds(observation);
  if (uid === undefined || accounts.users.has(uid)) return [];
  return [{ kind: 'createAccount', uid, gid: gid === undefined || accounts.groups.has(gid) ? undefined : gid }];
}

/** A share may map all users to one, so write access is enough. A node that has data is not refused, since that would block repairs. */
export function* accountProblems(host: ObservedHost, spec: ClusterSpec, observation: Observation): Generator<Problem> {
  const { accounts } = host.facts;
  const path = repositoryPaths(spec)[0];
  const { uid } = clusterIds(observation);
  const isNewNode = host.roles.includes('database') && ownSystemId(host.facts) === undefined;
  if (!isNewNode || path === undefined || uid === undefined || accounts?.canWriteRepository !== false) return;
  const own = postgresId(accounts.users);
  const holder = accounts.users.get(uid);
  if (own === uid || (own ?? holder) === undefined) return;
  const reason = holder === undefined ? `it has ${own} here` : `that ID belongs to ${holder} here`;
  yield SETUP_ERRORS.otherUserId({ host: hostLabel(host), path, uid, reason });
}
