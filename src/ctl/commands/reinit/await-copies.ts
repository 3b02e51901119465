// `reinit --wait`: whether the copies that were asked for have been made.
import { countField, isList, recordFromJson, textField } from '../../../core/layout/fields.ts';
import type { JsonRecord } from '../../../core/model/json-record.ts';
import { isRecord } from '../../../core/model/json-record.ts';
import type { Member } from '../../../core/model/cluster.ts';
import { callMember } from '../../cluster/call-member.ts';
import { Refusal } from '../../../system/refusal.ts';
import type { Session } from '../../session.ts';

const ASK_MS = 30_000;
const PACE_MS = 2_000;
/** A member that has not been heard of for so long is not waited for any more. */
const SILENT_MS = 120_000;
/** Nor one that has been at no work for so long, or whose copies have failed so often. It goes on trying by itself. */
const IDLE_MS = 120_000;
const TRIES_MAX = 3;

interface Awaited {
  readonly member: Member;
  heardMs: number;
  workedMs: number;
  /** The agent's own number of its try, which counts those before the request too. */
  lastTry?: number | undefined;
  retries: number;
}

/** Returns once each has its copy. Throws where one has none and does not come to it. */
export async function awaitCopies(members: readonly Member[], session: Session): Promise<void> {
  const { terminal } = session;
  terminal.out(`Waiting for reinitialize to complete on: ${members.map(({ name }) => name).join(', ')}`);
  const startedMs = terminal.now().getTime();
  const open = new Set<Awaited>(
    members.map((member) => ({ member, heardMs: startedMs, workedMs: startedMs, retries: 0 })),
  );
  while (open.size > 0) {
    await terminal.sleep(PACE_MS);
    for (const awaited of open) {
      if (!(await isOver(awaited, session))) continue;
      await assertCopied(awaited.member, session);
      open.delete(awaited);
      terminal.out(`Reinitialize is completed on: ${awaited.member.name}`);
    }
  }
}

async function isOver(awaited: Awaited, session: Session): Promise<boolean> {
  const { name } = awaited.member;
  const status = await ask(awaited.member, '/patroni', session);
  const state = textField(status, 'state');
  const nowMs = session.terminal.now().getTime();
  if (state === undefined && nowMs - awaited.heardMs > SILENT_MS)
    throw new Refusal(`${name} does not answer any more; its log has the reason`);
  if (state === undefined) return false;
  awaited.heardMs = nowMs;
  if (state.endsWith('failed')) throw new Refusal(`${name}: ${state}; kornakctl explain has the reason`);
  if (state !== 'creating replica') return true;
  followCopy(awaited, below(status, 'kornak'), session);
  return false;
}

/** A member of Patroni tells nothing of its copy, and is waited for as long as it answers. */
function followCopy(awaited: Awaited, told: JsonRecord, { terminal }: Session): void {
  const { name } = awaited.member;
  const [job, healing] = [below(told, 'job'), below(told, 'healing')];
  const [progress, percent, why] = [textField(job, 'progress'), countField(job, 'percent'), textField(healing, 'why')];
  terminal.progress(`${name}: ${progress ?? why ?? 'creating replica'}`, percent && percent / 100);
  if (progress !== undefined || why === undefined) awaited.workedMs = awaited.heardMs;
  noteTry(awaited, countField(healing, 'try'));
  if (awaited.heardMs - awaited.workedMs > IDLE_MS || awaited.retries >= TRIES_MAX)
    throw new Refusal(`${name} does not come to a copy (${why}), and goes on trying: see kornakctl explain`);
}

function noteTry(awaited: Awaited, number: number | undefined): void {
  if (number === undefined) return;
  if (number > (awaited.lastTry ?? number)) awaited.retries += 1;
  awaited.lastTry = number;
}

/** An agent forgets the request when it is restarted, and then runs on the data that it has. */
async function assertCopied(member: Member, session: Session): Promise<void> {
  const { events } = await ask(member, '/kornak/explain', session);
  if (!isList(events) || events.some((event) => isRecord(event) && event['kind'] === 'member.cloned')) return;
  throw new Refusal(`the agent of ${member.name} knows of no copy: if it was restarted meanwhile, ask for one again`);
}

async function ask(member: Member, path: '/patroni' | '/kornak/explain', session: Session): Promise<JsonRecord> {
  const reply = await callMember(member, { method: 'GET', path, budgetMs: ASK_MS }, session);
  return (reply.kind === 'answered' ? recordFromJson(reply.body) : undefined) ?? {};
}

function below(record: JsonRecord, name: string): JsonRecord {
  const value = record[name];
  return isRecord(value) ? value : {};
}
