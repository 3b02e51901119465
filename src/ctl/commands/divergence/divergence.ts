import { oneLine } from '../../../core/basics/one-line.ts';
import type { Received } from '../../../api/agent-api.ts';
import { httpUrlFrom } from '../../../api/client.ts';
import { callAgent } from '../../../client/call-agent.ts';
import { spacedJson } from '../../../core/layout/compact-json.ts';
import type { Member } from '../../../core/model/cluster.ts';
import { namedCluster, readExisting, memberNames } from '../../../client/read-cluster.ts';
import { optionalCell, printedRows } from '../../output/print-rows.ts';
import { Refusal } from '../../../system/refusal.ts';
import { exitAfterReading, refusedExit, type Session, readOrWarn } from '../../session.ts';
import { failedRequest, errorOf } from '../../../client/call-member.ts';
import { CTL_ERRORS } from '../../../errors/ctl.ts';
import { codeLines } from '../../output/code-lines.ts';
import { confirmPlan } from '../../confirm-plan.ts';
import type { DivergenceOptions } from './command.ts';

export type DivergenceAction = 'list' | 'show' | 'discard';

const BUDGET_MS = 10_000;
/** Deleting a data directory that was moved aside can take minutes. */
const DISCARD_MS = 600_000;

type Summary = NonNullable<Received<'GET /kornak/divergence'>['divergences']>[number];
type Divergence = Received<'GET /kornak/divergence/:id'>;

interface MemberRecords {
  readonly member: Member;
  /** Undefined if the member did not return its records. */
  readonly records: readonly Summary[] | undefined;
}

/** Lists, shows or discards the records of diverged WAL and data. `list` exits with 1 if a member does not answer. */
export async function divergence(
  action: DivergenceAction,
  options: DivergenceOptions,
  session: Session,
): Promise<number> {
  const cluster = namedCluster(options.cluster, session);
  const read = action === 'list' && options.member === undefined ? readOrWarn : readExisting;
  const { view, isAbsent } = await read(cluster, session);
  const named =
    options.member === undefined ? view.members : view.members.filter(({ name }) => name === options.member);
  if (options.member !== undefined && named.length === 0)
    throw new Refusal(
      CTL_ERRORS.noSuchMember({ cluster, name: options.member, names: memberNames(view.members) || 'none' }),
    );
  if (action === 'list') return (await listAll(named, options, session)) || exitAfterReading({ isAbsent }, session);
  const [member, id] = await chosen(named, options, session);
  return action === 'show' ? show(member, id, options, session) : discard(member, id, options, session);
}

async function recordsOf(members: readonly Member[], session: Session): Promise<readonly MemberRecords[]> {
  const asked = members.map(async (member) => {
    const { reply, body } = await callAgent(session, urlOf(member), 'GET /kornak/divergence', { budgetMs: BUDGET_MS });
    if (body === undefined) {
      const why = reply.kind === 'answered' ? `${reply.body} (status ${reply.status})` : reply.why;
      const lines = [`Could not list the divergences of ${member.name}: ${why}`, ...codeLines(errorOf(reply))];
      session.terminal.talk(lines.join('\n'));
    }
    return { member, records: body?.divergences };
  });
  return Promise.all(asked);
}

const COLUMNS = ['Member', 'ID', 'Cause', 'TL', 'Fork', 'End', 'Bytes', 'Commits', 'State'] as const;

async function listAll(
  members: readonly Member[],
  { json: isJson }: DivergenceOptions,
  session: Session,
): Promise<number> {
  const held = await recordsOf(members, session);
  const all = held.flatMap(({ records }) => records ?? []);
  if (isJson) session.terminal.out(spacedJson({ divergences: all }));
  else {
    const rows = all.map((record) => cellsOf(record).map((cell) => optionalCell(cell)));
    const columns = COLUMNS.map((title) => ({ title, isRight: ['TL', 'Bytes', 'Commits'].includes(title) }));
    session.terminal.out(printedRows('pretty', { columns, names: COLUMNS, rows }));
  }
  return held.every(({ records }) => records !== undefined) ? 0 : 1;
}

function cellsOf(record: Summary): readonly (string | number)[] {
  const { member, id, cause, timeline, fork, end, bytes, transactions, state } = record;
  return [member, id, cause, timeline, fork?.lsn, end, bytes, transactions?.committed, state].map((cell) => cell ?? '');
}

/** The ID is optional if there is exactly one record and every member has answered. */
async function chosen(
  members: readonly Member[],
  { id }: DivergenceOptions,
  session: Session,
): Promise<readonly [Member, string]> {
  const held = await recordsOf(members, session);
  const found = held.flatMap(({ member, records = [] }) =>
    records
      .filter((record) => (id === undefined ? record.state !== 'discarded' : record.id === id))
      .map((record) => [member, record.id ?? ''] as const),
  );
  const [only] = found;
  const isComplete = id !== undefined || held.every(({ records }) => records !== undefined);
  if (only !== undefined && found.length === 1 && isComplete) return only;
  if (only === undefined)
    throw new Refusal(id === undefined ? CTL_ERRORS.noDivergence() : CTL_ERRORS.noSuchDivergence({ id }));
  const names = found.map(([member, each]) => `${member.name} ${each}`).join(', ');
  throw new Refusal(CTL_ERRORS.ambiguousDivergence({ records: names }));
}

async function recordOf(member: Member, id: string, session: Session): Promise<Divergence> {
  const call = { id, budgetMs: BUDGET_MS };
  const { reply, body } = await callAgent(session, urlOf(member), 'GET /kornak/divergence/:id', call);
  if (body === undefined) throw failedRequest(member.name, reply);
  return body;
}

async function show(
  member: Member,
  id: string,
  { json: isJson }: DivergenceOptions,
  session: Session,
): Promise<number> {
  const record = await recordOf(member, id, session);
  if (isJson) session.terminal.out(spacedJson(record));
  else for (const each of linesOf(record)) session.terminal.out(oneLine(each));
  return 0;
}

function linesOf(record: Divergence): readonly string[] {
  const { leader, fork, transactions, relations = [], notes = [] } = record;
  return [
    line('Member', record.member),
    line('ID', record.id),
    line('Recorded at', record.at),
    line('Why', record.reason),
    line('State', record.state),
    line('Leader at the time', leader && onTimeline(leader.member, leader.timeline)),
    line('Fork', fork ? onTimeline(fork.lsn, fork.timeline) : 'none in common'),
    line('End', onTimeline(record.end, record.timeline)),
    line('Bytes', record.bytes),
    line('Transactions', `${shown(transactions?.committed)} committed, ${shown(transactions?.aborted)} aborted`),
    line('May be acknowledged', acknowledgedText(record)),
    line('WAL kept in', record.kept ? record.kept.directory : 'not kept'),
    line('Data moved to', record.setAside ?? 'not moved'),
    ...notes.map((note) => line('Note', note)),
    ...(relations.length > 0 ? ['Relations touched (WAL records):'] : []),
    ...relations.map(({ records, name }) => `  ${shown(records).padStart(10)}  ${shown(name)}`),
  ];
}

/** The member knows the synchronous mode, but not whether the failover was forced. */
function acknowledgedText({ mayBeAcknowledged, mayBeAhead, verdict }: Divergence): string {
  if (mayBeAcknowledged === true) return 'yes';
  if (verdict === 'none' && mayBeAhead !== true) return 'no';
  return 'only if the failover was forced or manual, to sessions with synchronous_commit off or local, or to sessions that were canceled during their commit, as by a query timeout';
}

function line(label: string, value: string | number | undefined): string {
  return `${`${label}:`.padEnd(22)} ${shown(value)}`;
}

function shown(value: string | number = '?'): string {
  return String(value);
}

function onTimeline(subject: string | undefined, timeline: number | undefined): string {
  return `${shown(subject)} on timeline ${shown(timeline)}`;
}

async function discard(member: Member, id: string, options: DivergenceOptions, session: Session): Promise<number> {
  const { terminal } = session;
  const what = await whatIsDeleted(member, id, session);
  const plan = { action: `delete ${what}`, question: `Permanently delete ${what}?`, declined: undefined };
  if (!(await confirmPlan(plan, options, terminal))) return options.dryRun === true ? 0 : refusedExit(session);
  if (options.force === true) terminal.talk(`Deleting ${what}`);
  const call = { id, budgetMs: DISCARD_MS };
  const { reply } = await callAgent(session, urlOf(member), 'DELETE /kornak/divergence/:id', call);
  if (reply.kind !== 'answered') throw new Refusal(CTL_ERRORS.discardUnknown({ name: member.name, detail: reply.why }));
  if (reply.status !== 200) throw failedRequest(member.name, reply);
  terminal.out(`${member.name}: ${reply.body}`);
  return 0;
}

async function whatIsDeleted(member: Member, id: string, session: Session): Promise<string> {
  const { kept, setAside } = await recordOf(member, id, session);
  const directories = [
    ...(kept?.directory === undefined ? [] : [`the WAL in ${kept.directory}`]),
    ...(typeof setAside === 'string' ? [`the data directory ${setAside}`] : []),
  ];
  return `divergence ${id} on ${member.name}${directories.length === 0 ? '' : `, including ${directories.join(' and ')}`}`;
}

function urlOf({ name, data: { apiUrl = '' } }: Member): string {
  if (httpUrlFrom(apiUrl) === undefined) throw new Refusal(CTL_ERRORS.noApiUrl({ name }));
  return apiUrl;
}
