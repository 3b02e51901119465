import { isDeepStrictEqual } from 'node:util';
import { serverLayer } from '../../../config/sources/server-layer.ts';
import { postgresqlOf } from '../../../config/sources/with-shared.ts';
import type { ClusterView } from '../../../core/model/cluster.ts';
import type { SettingMap } from '../../../core/settings/read-settings.ts';
import { firstToTry } from '../../../core/settings/settings-trial.ts';
import { callMember, failureDetail, listedAnswer } from '../../../client/call-member.ts';
import { Refusal } from '../../../system/refusal.ts';
import type { Session } from '../../session.ts';
import { CTL_ERRORS } from '../../../errors/ctl.ts';

/** Slightly longer than the member's own time limit for a trial. */
const BUDGET_MS = 130_000;

/**
 * Asks a member to validate the PostgreSQL settings and prints its report. Throws Refusal if validation fails. An
 * unreachable member does not block the change, because the change may be what repairs it.
 */
export async function validateOnMember(view: ClusterView, changed: SettingMap, session: Session): Promise<void> {
  const [before, after] = [view.config.raw ?? {}, changed].map((config) => serverLayer(postgresqlOf(config)));
  if (isDeepStrictEqual(before, after)) return;
  const { terminal } = session;
  const member =
    firstToTry(view) ??
    view.members.find(({ data }) => data.state === 'running' && data.kornak?.settings !== undefined);
  if (member === undefined) return terminal.talk('Validation skipped: no running Kornak member is available');
  terminal.talk(`Validating the change on ${member.name}:`);
  const reply = await callMember(
    member,
    { method: 'POST', path: '/kornak/trial', body: { postgresql: after }, budgetMs: BUDGET_MS },
    session,
  );
  const lines = listedAnswer(reply);
  if (lines === undefined) return terminal.talk(`Validation skipped: ${failureDetail(reply)}`);
  for (const { means, outcome, text } of lines)
    terminal.talk(`  ${String(means).padEnd(14)} ${String(outcome).padEnd(10)} ${String(text)}`.trimEnd());
  if (lines.some(({ outcome }) => outcome === 'refused' || outcome === 'corrected'))
    throw new Refusal(CTL_ERRORS.trialFailed({ name: member.name }));
}
