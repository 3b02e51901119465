// `reinit --wait`: waits for the requested copies.
import { countField, isList, recordFromJson, textField } from '../../../core/layout/fields.ts';
import type { JsonRecord } from '../../../core/model/json-record.ts';
import { isRecord } from '../../../core/model/json-record.ts';
import type { Member } from '../../../core/model/cluster.ts';
import { callMember } from '../../../client/call-member.ts';
import { Refusal } from '../../../system/refusal.ts';
import type { Session } from '../../session.ts';
import { memberNames } from '../../chosen-members.ts';
import { CTL_ERRORS } from '../../../errors/ctl.ts';

const ASK_MS = 30_000;
const PACE_MS = 2_000;
/** Stop waiting for a member that has not answered for this long. */
const SILENT_MS = 120_000;
/** Also stop if it has been idle for this long, or its copy has failed this often. The member keeps retrying. */
const IDLE_MS = 120_000;
const TRIES_MAX = 3;

interface PendingCopy {
  readonly member: Member;
  answeredMs: number;
  workedMs: number;
  /** The agent's attempt counter, which includes attempts from before the request. */
  lastTry?: number | undefined;
  retries: number;
}

/** Returns when every member has its copy. Throws Refusal on failure or timeout. */
export async function awaitCopies(members: readonly Member[], timeoutMs: number, session: Session): Promise<void> {
  const { terminal } = session;
  terminal.out(`Waiting for reinitialize to complete on: ${memberNames(members)}`);
  const startedMs = terminal.now().getTime();
  const open = new Set<PendingCopy>(
    members.map((member) => ({ member, answeredMs: startedMs, workedMs: startedMs, retries: 0 })),
  );
  while (open.size > 0) {
    if (terminal.now().getTime() - startedMs >= timeoutMs) {
      const names = memberNames([...open].map(({ member }) => member));
      throw new Refusal(CTL_ERRORS.reinitTimeout({ names, seconds: Math.round(timeoutMs / 1000) }));
    }
    await terminal.sleep(PACE_MS);
    for (const awaited of open) {
      if (!(await isComplete(awaited, session))) continue;
      open.delete(awaited);
      terminal.out(`Reinitialize is completed on: ${awaited.member.name}`);
    }
  }
}

async function isComplete(awaited: PendingCopy, session: Session): Promise<boolean> {
  const { member } = awaited;
  const { name } = member;
  const status = await ask(member, '/patroni', session);
  const state = textField(status, 'state');
  const nowMs = session.terminal.now().getTime();
  if (state === 'creating replica') {
    awaited.answeredMs = nowMs;
    followCopy(awaited, below(status, 'kornak'), session);
    return false;
  }
  if (state?.endsWith('failed') === true) throw new Refusal(CTL_ERRORS.reinitStartFailed({ name, state }));
  if (state !== undefined && (await isCopyConfirmed(member, session))) return true;
  if (nowMs - awaited.answeredMs > SILENT_MS) throw new Refusal(CTL_ERRORS.memberStoppedAnswering({ name }));
  return false;
}

/** A Patroni member reports no progress, so only the time limit applies to it. */
function followCopy(awaited: PendingCopy, status: JsonRecord, { terminal }: Session): void {
  const { name } = awaited.member;
  const [job, healing] = [below(status, 'job'), below(status, 'healing')];
  const [progress, percent, why] = [textField(job, 'progress'), countField(job, 'percent'), textField(healing, 'why')];
  terminal.progress(`${name}: ${progress ?? why ?? 'creating replica'}`, percent && percent / 100);
  if (progress !== undefined || why === undefined) awaited.workedMs = awaited.answeredMs;
  noteTry(awaited, countField(healing, 'try'));
  if (awaited.answeredMs - awaited.workedMs > IDLE_MS || awaited.retries >= TRIES_MAX)
    throw new Refusal(CTL_ERRORS.reinitStuck({ name, detail: why ?? 'no reason was reported' }));
}

function noteTry(awaited: PendingCopy, number: number | undefined): void {
  if (number === undefined) return;
  if (number > (awaited.lastTry ?? number)) awaited.retries += 1;
  awaited.lastTry = number;
}

/** False if the member does not answer. Throws if it has no copy: a restarted agent loses the request and starts on its old data. */
async function isCopyConfirmed(member: Member, session: Session): Promise<boolean> {
  const explanation = await ask(member, '/kornak/explain', session);
  const { events } = explanation;
  // Patroni answers an unknown path with its status document.
  if (!isList(events)) return textField(explanation, 'state') !== undefined;
  if (events.some((event) => isRecord(event) && event['kind'] === 'member.cloned')) return true;
  throw new Refusal(CTL_ERRORS.reinitLost({ name: member.name }));
}

async function ask(member: Member, path: '/patroni' | '/kornak/explain', session: Session): Promise<JsonRecord> {
  const reply = await callMember(member, { method: 'GET', path, budgetMs: ASK_MS }, session);
  return (reply.kind === 'answered' ? recordFromJson(reply.body) : undefined) ?? {};
}

function below(record: JsonRecord, name: string): JsonRecord {
  const value = record[name];
  return isRecord(value) ? value : {};
}
