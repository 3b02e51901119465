// Lets the primary acknowledge commits without a standby.
// Uses only etcd and the leader's REST API, because waiting commits may have taken every connection to PostgreSQL.
import { leaderMember } from '../../core/layout/decode-cluster.ts';
import { alonePermission, leaderKnowsSetting } from '../../core/model/alone.ts';
import type { ClusterView, LeaderKey, Member } from '../../core/model/cluster.ts';
import { durationText } from '../../core/model/units.ts';
import { ALONE_ERRORS } from '../../errors/alone.ts';
import type { Problem } from '../../errors/problem.ts';
import { Refusal } from '../../system/refusal.ts';
import { callAgent } from '../call-agent.ts';
import type { Client, Observer } from '../client.ts';
import { tryRead } from '../read-cluster.ts';

const ASK_MS = 2_000;
const PACE_MS = 200;
const CONFIRM_MS = 30_000;

export interface AlonePlan {
  readonly cluster: string;
  readonly view: ClusterView;
  readonly leader: LeaderKey;
  readonly primary: Member;
  /** The permission is stored already. */
  readonly isPermitted: boolean;
  readonly effect: string;
  readonly risk: string;
}

/** Throws Refusal if the primary cannot or need not be given the permission. */
export function planAlone(cluster: string, view: ClusterView): AlonePlan {
  const { leader } = view;
  const primary = leaderMember(view);
  if (leader === undefined || primary === undefined || view.config.value?.standbyCluster !== undefined)
    throw new Refusal(ALONE_ERRORS.noPrimary({ cluster }));
  const objection = objectionTo(primary.name, view);
  if (objection !== undefined) throw new Refusal(objection);
  return {
    cluster,
    view,
    leader,
    primary,
    isPermitted: alonePermission(view) !== undefined,
    effect: `Without a synchronous standby, ${primary.name} will acknowledge commits alone, including those that wait now.`,
    risk: 'Until a standby streams, commits have one copy, and no other member can take over automatically.',
  };
}

/** Returns the result as text. Throws Refusal unless the primary has confirmed that commits no longer wait. */
export async function runAlone(plan: AlonePlan, client: Client, observer: Observer): Promise<string> {
  const { cluster, view, leader, isPermitted } = plan;
  if (!isPermitted) {
    await client.dcs.permitAlone(cluster, leader, view);
    await client.dcs.record(cluster, `continue-alone: ${leader.name} may acknowledge commits without a standby`);
  }
  return awaitResult(plan, client, observer).finally(() => observer.progress(undefined));
}

function objectionTo(member: string, view: ClusterView): Problem | undefined {
  const config = view.config.value;
  const needless = (reason: string): Problem => ALONE_ERRORS.notRequired({ member, reason });
  if (config === undefined || config.synchronousMode === 'off') return needless('synchronous_mode is off');
  if (config.synchronousModeStrict) return ALONE_ERRORS.strictMode();
  if (!config.requireStandby) return needless('kornak.require_standby is off');
  if (!view.members.some(({ name }) => name === member)) return ALONE_ERRORS.leaderGone({ member });
  return leaderKnowsSetting(view) ? undefined : needless('its agent does not know kornak.require_standby');
}

/**
 * Waits until the primary reports that commits no longer wait. Only the leader can tell a working standby from a dead one that still
 * looks connected, so it decides: if it has a standby, it deletes the permission.
 */
async function awaitResult({ cluster, primary }: AlonePlan, client: Client, observer: Observer): Promise<string> {
  const { name } = primary;
  const endMs = observer.now().getTime() + CONFIRM_MS;
  for (; ; await observer.sleep(PACE_MS)) {
    const { body } = await callAgent(client, primary, 'GET /kornak/explain', { budgetMs: ASK_MS });
    if (body?.commits_wait === false) return `${name} continues alone. Commits have one copy until a standby streams.`;
    const reading = await tryRead(cluster, client);
    if ('view' in reading && reading.view.leader?.name !== name) throw new Refusal(ALONE_ERRORS.conflict());
    if ('view' in reading && alonePermission(reading.view) === undefined)
      throw new Refusal(ALONE_ERRORS.hasStandby({ member: name }));
    if (observer.now().getTime() >= endMs) {
      const detail = body?.why ?? 'its agent does not answer';
      throw new Refusal(ALONE_ERRORS.unconfirmed({ member: name, duration: durationText(CONFIRM_MS), detail }));
    }
    observer.progress(`waiting for ${name} to release the commits`);
  }
}
