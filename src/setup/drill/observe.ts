// What the drill reads from the hosts between two faults.
import { z } from 'zod';
import { ASK_DOCTOR, type Obstacle } from '../../client/planned-work/verdict.ts';
import { PROBE_NAME } from '../../config/features/probe.ts';
import { recordFromJson } from '../../core/layout/fields.ts';
import { DRILL_ERRORS } from '../../errors/features/drill.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import { ALERT_STATUS, type AlertStatus } from '../../features/alerts/status.ts';
import { type Host, hostsWith } from '../cluster-file/cluster-spec.ts';
import { leaderOf } from '../observe/facts.ts';
import { linesOf } from '../observe/host-facts.ts';
import { kornakctl, QUERY_PRIMARY } from '../observe/live-cluster.ts';
import { serversOf } from '../observe/node-access.ts';
import { accessProblem, answerOf } from '../observe/observe.ts';
import { tryCall, valueOf } from '../remote/call-host.ts';
import { UNITS } from '../render/layout.ts';
import { hostObstacle } from '../update/host-verdict.ts';
import { readHealth, type UpdateContext } from '../update/observe.ts';
import type { Survey } from './faults.ts';
import type { Moment } from './measure.ts';

const ALERT_LIST = z.object({ alerts: z.array(ALERT_STATUS), resolved: z.array(ALERT_STATUS) });
const SCRIPT_MS = 60_000;

/** Reads the cluster, or says why no fault may be caused now. */
export async function surveyCluster(context: UpdateContext): Promise<Survey | Obstacle> {
  const { spec, fixed, shellFor } = context;
  const nodes = hostsWith('database', spec.hosts);
  const [health, holders] = await Promise.all([readHealth(context), virtualIpHolders(context)]);
  const primary = nodes.find(({ name }) => name === leaderOf(health.members)?.name);
  if (health.members.some(({ role }) => role === 'standby_leader'))
    return { reason: 'it is a standby cluster, which accepts no writes', fix: 'run the drill on its source cluster' };
  // Doctor notices a duplicate address too, but the message below names the cause.
  const obstacle = hostObstacle({ caution: holders.length > 1 ? 'online' : 'drill' }, spec, health);
  if (obstacle !== undefined) return obstacle;
  if (primary === undefined) return { reason: 'none of its nodes is the primary', fix: ASK_DOCTOR };
  if (holders.length > 1)
    return {
      reason: `${holders.join(', ')} all have the virtual IP ${spec.proxy.virtualIp}`,
      fix: 'allow VRRP, which is IP protocol 112, between the proxy hosts',
    };
  const show = { ...serversOf({ nodes: [primary], fixed }), query: 'SHOW synchronous_commit' };
  const shown = valueOf(await tryCall({ host: primary, shellFor }, QUERY_PRIMARY, show))?.[0];
  if (shown === undefined) return { reason: `${primary.name} does not answer queries`, fix: ASK_DOCTOR };
  return { spec, health, primary, virtualIpHolder: holders[0], synchronousCommit: shown };
}

/** The lines that a script prints on each host that can have the virtual IP. */
async function askKeepalivedHosts(
  { spec, shellFor }: UpdateContext,
  script: string,
): Promise<readonly { readonly name: string; readonly line: string }[]> {
  const hosts = spec.proxy.virtualIp === undefined ? [] : hostsWith('proxy', spec.hosts);
  const ask = async (host: Host) =>
    linesOf(await answerOf(shellFor(host), script)).map((line) => ({ name: host.name, line }));
  return (await Promise.all(hosts.map(ask))).flat();
}

async function virtualIpHolders(context: UpdateContext): Promise<readonly string[]> {
  const lines = await askKeepalivedHosts(context, `ip -o address show to ${context.spec.proxy.virtualIp}`);
  return lines.map(({ name }) => name);
}

/** A host that is cut off takes the address too, but no client can see that. */
export async function virtualIpMoves(
  context: UpdateContext,
  sinceWallMs: number,
  isolated: string | undefined,
): Promise<readonly Moment[]> {
  const log = `journalctl --quiet --output=short-unix --unit=${UNITS.keepalived} --since=@${Math.floor(sinceWallMs / 1000)}`;
  return (await askKeepalivedHosts(context, `${log} | grep 'Entering MASTER'`))
    .filter(({ name }) => name !== isolated)
    .map(({ name, line }) => ({
      afterMs: Number.parseFloat(line) * 1000 - sinceWallMs,
      text: `${name} took the virtual IP`,
    }));
}

/** The active and the recently resolved ones. Undefined if no member answers. */
export async function readAlerts(node: Host, { shellFor }: UpdateContext): Promise<readonly AlertStatus[] | undefined> {
  const output = await answerOf(shellFor(node), kornakctl('alerts', 'list', '--json'));
  const { data } = ALERT_LIST.safeParse(recordFromJson(output));
  return data && [...data.alerts, ...data.resolved];
}

/** Runs SQL as the superuser in the probe's database, where the probe's role owns nothing and can create nothing. Throws KornakError. */
export async function probeSql(primary: Host, sql: string, context: UpdateContext): Promise<readonly string[]> {
  const request = { ...serversOf({ ...context, nodes: [primary] }), query: sql, database: PROBE_NAME };
  const result = await tryCall({ ...context, host: primary }, QUERY_PRIMARY, request);
  if (result.kind === 'answered') return result.value;
  throw new KornakError(result.kind === 'failed' ? DRILL_ERRORS.noWriter({ detail: result.why }) : result.problem);
}

/** Undefined if the script succeeds. */
export async function failureOf(host: Host, script: string, { shellFor }: UpdateContext): Promise<string | undefined> {
  const result = await shellFor(host).run(script, SCRIPT_MS);
  if (result.kind !== 'exited') throw new KornakError(accessProblem(host, result));
  return result.code === 0 ? undefined : (linesOf(result.stdout + result.stderr)[0] ?? `exit code ${result.code}`);
}
