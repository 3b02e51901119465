// Why a member is not running. Its key in etcd has only the state; the cause is in its events and its latest decision.
import type { Received } from '../../../api/agent-api.ts';
import { storedEventsOf } from '../../../api/status/stored-event.ts';
import { oneLine } from '../../../core/basics/one-line.ts';
import type { Member } from '../../../core/model/cluster.ts';
import { callMember, documentOf } from '../../../client/call-member.ts';
import { type CodeAndHint, codeLines } from '../../output/code-lines.ts';
import type { ClusterReading } from '../../../client/client.ts';
import type { Session } from '../../session.ts';

const BUDGET_MS = 2_000;
const FAILURES: ReadonlySet<string> = new Set(['job.failed', 'bootstrap.failed']);
const SUCCESSES: ReadonlySet<string> = new Set(['postgres.started', 'member.cloned', 'member.rewound']);

/** Empty for a healthy cluster, in which case no member is contacted. */
export async function causeLines(reading: ClusterReading, session: Session): Promise<readonly string[]> {
  const lines = reading.view.members
    .filter((member) => isDown(member) || isStarting(member))
    .map(async (member) => {
      const reply = await callMember(member, { method: 'GET', path: '/kornak/explain', budgetMs: BUDGET_MS }, session);
      // `list` must start without zod. The texts are only printed, and `storedEventsOf` checks the events.
      const explanation: Received<'GET /kornak/explain'> = documentOf(reply);
      const cause = isDown(member) ? causeOf(member.name, explanation, reading) : undefined;
      const work = explanation.work?.text;
      const line = (text: string): string => oneLine(`${member.name} (${member.data.state}): ${text}`);
      return [
        ...(cause === undefined ? [] : [line(cause.text), ...codeLines(cause)]),
        ...(work === undefined ? [] : [line(work)]),
      ];
    });
  return (await Promise.all(lines)).flat();
}

function isStarting({ data: { state, kornak } }: Member): boolean {
  return kornak !== undefined && ['starting', 'restarting'].includes(state);
}

function isDown({ data: { state, kornak } }: Member): boolean {
  if (kornak === undefined) return false;
  return (
    state.endsWith('failed') ||
    ['stopped', 'crashed', 'creating replica'].includes(state) ||
    kornak.healing?.rung === 'clone'
  );
}

/** The latest failure, unless a success followed it; otherwise the member's current decision. */
function causeOf(
  name: string,
  { events = [], why: text, code, hint, work }: Received<'GET /kornak/explain'>,
  reading: ClusterReading,
): (CodeAndHint & { readonly text: string }) | undefined {
  const latest = storedEventsOf([reading.events(), events]).findLast(
    ({ member, kind }) => member === name && (FAILURES.has(kind) || SUCCESSES.has(kind)),
  );
  if (latest !== undefined && FAILURES.has(latest.kind))
    return { ...latest, text: `last failure at ${latest.wallAt}: ${latest.text}` };
  const isOnlyBusy = work !== undefined && code === undefined;
  return text === undefined || isOnlyBusy ? undefined : { text, code, hint };
}
