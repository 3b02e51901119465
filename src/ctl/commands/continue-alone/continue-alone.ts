// Uses only etcd and the leader's REST API, because waiting commits may have taken every connection to PostgreSQL.
import { callAgent } from '../../../client/call-agent.ts';
import { namedCluster, readExisting, tryRead } from '../../../client/read-cluster.ts';
import { leaderMember } from '../../../core/layout/decode-cluster.ts';
import { alonePermission, leaderKnowsSetting } from '../../../core/model/alone.ts';
import type { ClusterView, Member } from '../../../core/model/cluster.ts';
import { durationText } from '../../../core/model/units.ts';
import { ALONE_ERRORS } from '../../../errors/alone.ts';
import { CTL_ERRORS } from '../../../errors/ctl.ts';
import type { Problem } from '../../../errors/problem.ts';
import { Refusal } from '../../../system/refusal.ts';
import { confirmPlan } from '../../confirm-plan.ts';
import type { Session } from '../../session.ts';
import type { ContinueAloneInput } from './command.ts';

const ASK_MS = 2_000;
const PACE_MS = 200;
const CONFIRM_MS = 30_000;

export async function continueAlone(input: ContinueAloneInput, session: Session): Promise<number> {
  const { terminal, dcs } = session;
  const cluster = namedCluster(input.cluster, session);
  const { view } = await readExisting(cluster, session);
  const primary = leaderMember(view);
  if (view.leader === undefined || primary === undefined || view.config.value?.standbyCluster !== undefined)
    throw new Refusal(ALONE_ERRORS.noPrimary({ cluster }));
  const { name } = primary;
  const objection = objectionTo(name, view);
  if (objection !== undefined) throw new Refusal(objection);
  if (alonePermission(view) === undefined) {
    const plan = {
      lines: [
        `Without a synchronous standby, ${name} will acknowledge commits alone, including those that wait now.`,
        'Until a standby streams, commits have one copy, and no other member can take over automatically.',
      ],
      action: `let ${name} continue alone`,
      question: `Let ${name} continue alone?`,
      declined: CTL_ERRORS.declined({ action: 'continue-alone' }),
    };
    if (!(await confirmPlan(plan, input, terminal))) return 0;
    await dcs.permitAlone(cluster, view.leader, view);
    await dcs.record(cluster, `continue-alone: ${name} may acknowledge commits without a standby`);
  }
  terminal.out(await awaitResult(cluster, primary, session).finally(() => terminal.progress(undefined)));
  return 0;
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
async function awaitResult(cluster: string, primary: Member, session: Session): Promise<string> {
  const { terminal } = session;
  const { name } = primary;
  const endMs = terminal.now().getTime() + CONFIRM_MS;
  for (; ; await terminal.sleep(PACE_MS)) {
    const { body } = await callAgent(session, primary, 'GET /kornak/explain', { budgetMs: ASK_MS });
    if (body?.commits_wait === false) return `${name} continues alone. Commits have one copy until a standby streams.`;
    const reading = await tryRead(cluster, session);
    if ('view' in reading && reading.view.leader?.name !== name) throw new Refusal(ALONE_ERRORS.conflict());
    if ('view' in reading && alonePermission(reading.view) === undefined)
      throw new Refusal(ALONE_ERRORS.hasStandby({ member: name }));
    if (terminal.now().getTime() >= endMs) {
      const detail = body?.why ?? 'its agent does not answer';
      throw new Refusal(ALONE_ERRORS.unconfirmed({ member: name, duration: durationText(CONFIRM_MS), detail }));
    }
    terminal.progress(`waiting for ${name} to release the commits`);
  }
}
