// Asks the PgBouncers which client uses a server connection. A router has no REST API, so the question and the answers go through
// etcd, and only for a list of sessions or for doctor. application_name_add_host would instead cost a SET whenever a connection changes clients.
import { randomUUID } from 'node:crypto';
import { z } from 'zod';
import type { JsonRecord } from '../../../core/basics/json-record.ts';
import { deadlineIn, poll, within } from '../../../system/deadline.ts';
import type { FeatureContext } from '../../feature.ts';
import { logFailure } from '../../host/problem-of.ts';
import { registeredProxies } from '../records.ts';
import type { ProxyStatus } from '../status.ts';
import { AdminConsole } from './console.ts';

/** Among the monitor's keys. Each router answers in routing's `clients/ROUTER`. */
const QUESTION_KEY = 'pool-clients';
const QUESTION = z.object({ id: z.string(), pids: z.array(z.number()) });
const POOL_CLIENT = z.object({ pid: z.number(), user: z.string(), address: z.string(), router: z.string() });
/** A server connection, with or without a client. */
const POOL_SERVER = POOL_CLIENT.omit({ address: true });
/** A pool in which clients wait. */
const WAITING_POOL = z.object({ user: z.string(), database: z.string() });
const ANSWER = z.object({
  id: z.string(),
  clients: z.array(POOL_CLIENT),
  servers: z.array(POOL_SERVER),
  waiting: z.array(WAITING_POOL),
});
export type WaitingPool = z.infer<typeof WAITING_POOL>;
export type PoolServer = z.infer<typeof POOL_SERVER>;
export type PoolClient = z.infer<typeof POOL_CLIENT>;

const ANSWER_MS = 1_000;
const POLL_MS = 10;
const WAITING_POOLS_MAX = 100;

interface PoolAnswers {
  readonly clients: readonly PoolClient[];
  readonly servers: readonly PoolServer[];
  readonly waiting: readonly WaitingPool[];
}

export function runningPools(context: FeatureContext<'monitor'>): readonly ProxyStatus[] {
  return registeredProxies(context.keysOf('routing')).filter(
    ({ kind, state }) => kind === 'pgbouncer' && state !== 'offline' && state !== 'failing',
  );
}

/** `pids` are backends of the primary. Never rejects: `isComplete` is false if etcd or a router did not answer. */
export async function askPoolClients(
  context: FeatureContext<'monitor'>,
  pids: readonly number[],
): Promise<PoolAnswers & { readonly isComplete: boolean }> {
  const { view, isCurrent } = context.cluster();
  const routing = context.keysOf('routing');
  const pools = runningPools(context);
  if (!isCurrent || view?.leader?.name !== context.name || pools.length === 0)
    return { clients: [], servers: [], waiting: [], isComplete: false };
  const id = randomUUID();
  const answers = () =>
    pools
      .flatMap(({ router }) => ANSWER.safeParse(routing.get(`clients/${router}`)?.value).data ?? [])
      .filter((it) => it.id === id);
  const deadline = deadlineIn(context.clock, ANSWER_MS, context.signal);
  const asking = context.keys
    .update(QUESTION_KEY, () => ({ version: 1, id, pids }))
    .then(() => poll(() => answers().length === pools.length || undefined, POLL_MS, deadline))
    .catch((error: unknown) => logFailure(context.log, 'monitor', error));
  const isComplete = (await within(asking, deadline)) === true;
  return {
    clients: answers().flatMap(({ clients }) => clients),
    servers: answers().flatMap(({ servers }) => servers),
    waiting: answers().flatMap(({ waiting }) => waiting),
    isComplete,
  };
}

/** Answers each new question for this machine's PgBouncer. It uses a console of its own, so it cannot delay a pause. */
export function answerPoolClients(context: FeatureContext<'routing'>): void {
  const questions = context.keysOf('monitor');
  let answered = questions.get(QUESTION_KEY)?.revision;
  const answer = async (value: JsonRecord): Promise<void> => {
    const { pgbouncer: login } = context.settings();
    const question = QUESTION.safeParse(value).data;
    if (login === undefined || question === undefined) return;
    const admin = await AdminConsole.open({ ...login, password: login.password?.reveal() });
    const all = await readPool(admin, context.name).finally(() => admin.close());
    const isAsked = ({ pid }: PoolServer): boolean => question.pids.includes(pid);
    const clients = all.clients.filter(isAsked);
    const servers = all.servers.filter(isAsked);
    await context.keys.update(`clients/${context.name}`, () => ({
      version: 1,
      id: question.id,
      clients,
      servers,
      waiting: all.waiting,
    }));
  };
  context.onChange(() => {
    const question = questions.get(QUESTION_KEY);
    if (question === undefined || question.revision === answered) return;
    answered = question.revision;
    answer(question.value).catch((error: unknown) => logFailure(context.log, 'routing', error));
  });
}

async function readPool(admin: AdminConsole, router: string): Promise<PoolAnswers> {
  const servers = new Map((await admin.query('SHOW SERVERS')).map((row) => [row['ptr'], row]));
  const serverOf = (row: JsonRecord): PoolServer => ({
    pid: Number(row['remote_pid']),
    user: String(row['user']),
    router,
  });
  const clients = (await admin.query('SHOW CLIENTS')).flatMap(({ ptr, link, addr }) => {
    const server = servers.get(link);
    if (server === undefined || server['link'] !== ptr) return [];
    return [{ ...serverOf(server), address: addr === 'unix' ? 'local' : String(addr) }];
  });
  const waiting = (await admin.query('SHOW POOLS'))
    .filter((pool) => Number(pool['cl_waiting']) > 0)
    .slice(0, WAITING_POOLS_MAX)
    .map(({ user, database }) => ({ user: String(user), database: String(database) }));
  return { clients, servers: [...servers.values()].map(serverOf), waiting };
}
