// One attempt through every endpoint and one commit, for `kornakctl probe`, setup and restore.
import { readEndpoints } from '../../client/connect/endpoints.ts';
import { deadlineIn, poll } from '../../system/deadline.ts';
import type { FeatureContext, LocalMember } from '../feature.ts';
import { probeStatus } from './current-status.ts';
import { commitFailure, loginFailure } from './diagnose.ts';
import { type Endpoint, endpointsOf, isStandby, leaderIn } from './endpoints.ts';
import { mayWrite } from './planned.ts';
import { readPassword } from './repair.ts';
import { type Access, ProbeSession } from './session.ts';
import { failuresOf, type ProbeRun } from './status.ts';

type Result = Pick<ProbeRun, 'endpoints' | 'commit'>;

/** After a repair or a restart, the proxies need a moment to find the servers. */
const SETTLE_MS = 10_000;
const RETRY_MS = 1_000;

/** With `settles`, it repeats a failed attempt, and then waits for the prober to agree, so that a `doctor` after it does too. */
export async function runProbe(
  context: FeatureContext<'probe'>,
  member: LocalMember,
  settles: boolean,
): Promise<Result> {
  const { clock, signal } = context;
  const { view } = context.cluster();
  const settings = context.settings();
  const installed = await readEndpoints(context.scope);
  const endpoints = endpointsOf({ settings, installed, leader: leaderIn(view), isStandbyCluster: isStandby(view) });
  const access = { password: await readPassword(member), timeoutMs: settings.timeoutMs, clock };
  const deadline = deadlineIn(clock, settles ? SETTLE_MS : 0, signal);
  let result: Result = { endpoints: [] };
  const works = async (): Promise<true | undefined> => {
    result = await tryAll(endpoints, access, mayWrite(context));
    return failuresOf(result).length === 0 || undefined;
  };
  const agrees = (): true | undefined => {
    const status = probeStatus(context.keys);
    return (status.prober !== null && !status.commit_failure && failuresOf(status).length === 0) || undefined;
  };
  if (await poll(works, RETRY_MS, deadline)) await poll(agrees, RETRY_MS / 10, deadline);
  return result;
}

export async function tryAll(endpoints: readonly Endpoint[], access: Access, commits: boolean): Promise<Result> {
  const inSession = async <T>(endpoint: Endpoint, work: (session: ProbeSession) => Promise<T>): Promise<T> => {
    const session = new ProbeSession(endpoint, access);
    const result = await work(session);
    await session.close();
    return result;
  };
  const tried = await Promise.all(
    endpoints.map(async (endpoint) => {
      const { error, latencyMs } = await inSession(endpoint, (session) => session.logIn());
      return { endpoint, error, latencyMs };
    }),
  );
  const writable = tried.find(({ endpoint, error }) => commits && endpoint.mustWrite && error === undefined);
  const commit =
    writable && (await inSession(writable.endpoint, (session) => session.logIn().then(() => session.commit())));
  return {
    endpoints: tried
      .filter(({ endpoint }) => !endpoint.isForDiagnosis)
      .map(({ endpoint, endpoint: { kind, host, address }, error, latencyMs }) => ({
        kind,
        host,
        address,
        state: error === undefined ? 'ok' : 'failing',
        latency_ms: rounded(latencyMs),
        failure: error && loginFailure(endpoint, error, tried),
      })),
    commit: commit && { latency_ms: rounded(commit.latencyMs), failure: commit.error && commitFailure(commit.error) },
  };
}

function rounded(ms: number | undefined): number | undefined {
  return ms === undefined ? undefined : Math.round(10 * ms) / 10;
}
