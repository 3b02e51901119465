import { isDeepStrictEqual } from 'node:util';
import { serverLayer } from '../../../config/sources/server-layer.ts';
import { postgresqlOf } from '../../../config/sources/with-shared.ts';
import type { ClusterView } from '../../../core/model/cluster.ts';
import type { SettingMap } from '../../../core/settings/read-settings.ts';
import { firstToTry } from '../../../core/settings/settings-trial.ts';
import { callMember, notDone } from '../../cluster/call-member.ts';
import { listedAnswer } from '../../cluster/listed-answer.ts';
import { Refusal } from '../../../system/refusal.ts';
import type { Session } from '../../session.ts';

/** A little more than a member gives a trial. */
const BUDGET_MS = 130_000;

/**
 * Has a member try what a change means for PostgreSQL, and tells its report. Throws Refusal where that has found something. A
 * member that cannot be asked is no obstacle: the change may be what mends it.
 */
export async function askForTrial(view: ClusterView, changed: SettingMap, session: Session): Promise<void> {
  const [before, after] = [view.config.raw ?? {}, changed].map((config) => serverLayer(postgresqlOf(config)));
  if (isDeepStrictEqual(before, after)) return;
  const { terminal } = session;
  const member =
    firstToTry(view) ??
    view.members.find(({ data }) => data.state === 'running' && data.kornak?.settings !== undefined);
  if (member === undefined) return terminal.talk('Not tried: no member runs that could try it');
  terminal.talk(`Trying it on ${member.name}:`);
  const reply = await callMember(
    member,
    { method: 'POST', path: '/kornak/trial', body: { postgresql: after }, budgetMs: BUDGET_MS },
    session,
  );
  const lines = listedAnswer(reply);
  if (lines === undefined) return terminal.talk(`Not tried: ${notDone(reply)}`);
  for (const { means, outcome, text } of lines)
    terminal.talk(`  ${String(means).padEnd(14)} ${String(outcome).padEnd(10)} ${String(text)}`.trimEnd());
  if (lines.some(({ outcome }) => outcome === 'refused' || outcome === 'corrected'))
    throw new Refusal(
      `Not changed: ${member.name} would not use it as it is written. Correct it, or write it all the same with --no-trial`,
    );
}
