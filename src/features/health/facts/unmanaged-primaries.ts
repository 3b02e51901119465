// Finds the members whose agent does not answer, but whose PostgreSQL is running as a primary.
import { periodic, withPath } from '../../../api/client.ts';
import { addressOf } from '../../../api/status/cluster-document.ts';
import { orAfter } from '../../../client/time-limits.ts';
import { hostPortText } from '../../../config/values/address.ts';
import { withConnection } from '../../../postgres/access/sql/sql-connection.ts';
import { deadlineIn } from '../../../system/deadline.ts';
import type { FeatureContext, LocalMember } from '../../feature.ts';
import type { UnmanagedPrimary } from './inspection.ts';

type Context = Pick<FeatureContext, 'name' | 'scope' | 'cluster' | 'callApi' | 'clock'>;

const AGENT_MS = 1_000;
/** After this, PostgreSQL is asked too, so that a dead host does not cost both limits in turn. */
const HEAD_START_MS = 400;
const PEER_MS = 1_500;

/** Connects only to addresses that a member has published, and only if its agent does not answer promptly. */
export async function unmanagedPrimaries(
  context: Context,
  member: LocalMember,
  except?: string,
): Promise<readonly UnmanagedPrimary[]> {
  const { apiUrls = {}, connUrls = {} } = member.status() ?? {};
  const { unguarded = [], members = [] } = context.cluster().view ?? {};
  const known = new Map([
    ...unguarded.map(({ name, connUrl }) => [name, connUrl] as const),
    ...Object.entries(connUrls),
  ]);
  const current = members.filter(({ data }) => data.state === 'running').map(({ name }) => name);
  const others = onePerServer(known, [...Object.keys(apiUrls), ...current, except, context.name]).filter(
    ([name]) => name !== context.name && name !== except,
  );
  const found = others.map(async ([name, connUrl]) => {
    const url = withPath(apiUrls[name] ?? '', '/liveness');
    const asking =
      url === undefined ? undefined : periodic(context.callApi)({ method: 'GET', url, budgetMs: AGENT_MS });
    const hasAgent = Promise.resolve(asking).then((reply) => reply?.kind === 'answered');
    const { host, port } = addressOf(connUrl);
    if ((await orAfter(hasAgent, HEAD_START_MS, false)) || host === undefined || port === undefined) return [];
    const isPrimary = (await isPrimaryOfCluster(context, member, { host, port })) && !(await hasAgent);
    return isPrimary ? [{ member: name, address: hostPortText({ host, port }) }] : [];
  });
  return (await Promise.all(found)).flat();
}

/** A renamed or replaced member leaves its old name at the same address. The name that is last in `preferred` stands for that server. */
export function onePerServer(
  connUrls: ReadonlyMap<string, string | undefined>,
  preferred: readonly (string | undefined)[],
): readonly (readonly [name: string, connUrl: string | undefined])[] {
  const byAddress = [...connUrls]
    .toSorted(([a], [b]) => preferred.lastIndexOf(a) - preferred.lastIndexOf(b))
    .map((entry) => {
      const { host, port } = addressOf(entry[1]);
      return [`${host} ${port}`, entry] as const;
    });
  return [...new Map(byAddress).values()];
}

/** Uses the replication login, which pg_hba.conf allows between members. The address may belong to another cluster by now. */
export function isPrimaryOfCluster(
  context: Context,
  member: LocalMember,
  server: { host: string; port: number },
): Promise<boolean> {
  const { database, replication: login } = member.config().postgresql;
  const deadline = deadlineIn(context.clock, PEER_MS);
  return withConnection({ ...server, database, login, replication: 'true' }, 'doctor', deadline, async (connection) => {
    const name = await connection.value('SHOW cluster_name', 'cluster_name', deadline);
    return (
      name === context.scope &&
      (await connection.value('SHOW transaction_read_only', 'transaction_read_only', deadline)) === 'off'
    );
  }).catch(() => false);
}
