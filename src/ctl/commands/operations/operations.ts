// kornakctl operations. It needs only etcd, so it works from any machine and whoever started the operation.
import { showProgress } from '../../../client/feature-client.ts';
import { namedCluster, readExisting } from '../../../client/read-cluster.ts';
import { oneLine } from '../../../core/basics/one-line.ts';
import { durationText } from '../../../core/model/units.ts';
import { whyNotCancellable } from '../../../core/operations/admission.ts';
import { isUnfinished, type OperationRecord, operationText, phaseText } from '../../../core/operations/record.ts';
import { CTL_ERRORS } from '../../../errors/ctl.ts';
import { OPERATION_ERRORS } from '../../../errors/operations.ts';
import { Refusal } from '../../../system/refusal.ts';
import { localSeconds } from '../../output/local-time.ts';
import { cell, printedRows } from '../../output/print-rows.ts';
import { confirmPlan, endDryRun } from '../../confirm-plan.ts';
import type { Session } from '../../session.ts';
import type { OperationFlags } from './command.ts';

interface Found {
  readonly cluster: string;
  readonly records: readonly OperationRecord[];
}

const COLUMNS = ['ID', 'Kind', 'State', 'On', 'Requested by', 'Started', 'Duration', 'Phase', 'Detail'] as const;
/** The width of the table's last column. `operations show` prints all of a detail. */
const DETAIL_CHARS = 50;

/** `meant` is a subcommand that the cluster's name resembles. It is suggested if there is no such cluster. */
export async function list(flags: OperationFlags, session: Session, meant?: string): Promise<number> {
  const { terminal } = session;
  const { cluster, records } = await readRecords(flags, session).catch((error: unknown) => {
    if (meant === undefined || !(error instanceof Refusal) || error.problem.code !== CTL_ERRORS.noSuchCluster.code)
      throw error;
    const hint = `did you mean "kornakctl operations ${meant}"? Otherwise, ${error.problem.hint}`;
    throw new Refusal({ ...error.problem, hint });
  });
  const { format = 'pretty' } = flags;
  const rows = records.map((record) => {
    const fields = { ...fieldsOf(record, terminal.now()), ID: shortId(record.id) };
    if (format === 'pretty' && fields.Detail.length > DETAIL_CHARS)
      fields.Detail = `${fields.Detail.slice(0, DETAIL_CHARS - 3)}...`;
    return COLUMNS.map((name) => cell(fields[name] ?? ''));
  });
  if (flags.json === true) terminal.out(JSON.stringify(records));
  else if (rows.length === 0 && format === 'pretty') terminal.out(`Cluster ${cluster} has no recorded operations`);
  else terminal.out(printedRows(format, { columns: COLUMNS.map((title) => ({ title })), rows }));
  return 0;
}

export async function show(id: string | undefined, flags: OperationFlags, session: Session): Promise<number> {
  const { terminal } = session;
  const { records } = await readRecords(flags, session);
  const record = chosen(id, records);
  const steps = records.filter(({ parent }) => parent === record.id).map((it) => `${it.kind} ${it.id} (${it.state})`);
  const fields = { ...fieldsOf(record, terminal.now()), Steps: steps.toReversed().join(', ') };
  const lines = Object.entries(fields).flatMap(([name, text]) =>
    text ? `${`${name}:`.padEnd(14)}${oneLine(text)}` : [],
  );
  terminal.out(flags.json === true ? JSON.stringify(record) : lines.join('\n'));
  return 0;
}

export async function follow(id: string | undefined, flags: OperationFlags, session: Session): Promise<number> {
  const { terminal, dcs } = session;
  const { cluster, records } = await readRecords(flags, session);
  const record = chosen(id, records);
  terminal.talk(`Following ${operationText(record)}`);
  const ended = await dcs.operations(cluster).follow(record.id, (now) => showProgress(terminal, now));
  if (flags.json === true) terminal.out(JSON.stringify(ended));
  if (ended.problem !== undefined) throw new Refusal(ended.problem);
  if (flags.json !== true) terminal.out(`Success: ${ended.kind} ${ended.id} has finished`);
  return 0;
}

export async function cancel(id: string | undefined, flags: OperationFlags, session: Session): Promise<number> {
  const { terminal, dcs } = session;
  const { cluster, records } = await readRecords(flags, session);
  const record = chosen(id, records);
  const operations = dcs.operations(cluster);
  const name = `${record.kind} ${record.id}`;
  if (flags.dryRun === true) return endDryRun(terminal, plannedCancellation(record, flags));
  const declined = CTL_ERRORS.declined({ action: 'cancellation' });
  if (flags.abandon === true) {
    if (record.recovery !== undefined)
      terminal.talk(`Warning: this undoes nothing. To finish it instead, ${record.recovery}`);
    await confirmPlan({ question: `Abandon ${operationText(record)}?`, declined }, flags, terminal);
    await operations.abandon(record.id);
    await dcs.record(cluster, `abandoned ${name}`);
    terminal.out(`Success: ${name} no longer blocks other operations`);
    return 0;
  }
  const refusal = whyNotCancellable(record);
  if (refusal !== undefined) throw new Refusal(refusal);
  await confirmPlan({ question: `Cancel ${operationText(record)}?`, declined }, flags, terminal);
  await operations.cancel(record.id);
  await dcs.record(cluster, `asked to cancel ${name}`);
  const ended = await operations.follow(record.id, (now) => showProgress(terminal, now));
  if (ended.state !== 'cancelled') throw new Refusal(ended.problem ?? OPERATION_ERRORS.finishedFirst({ name }));
  terminal.out(`Success: ${name} was cancelled`);
  return 0;
}

function plannedCancellation(record: OperationRecord, { abandon }: OperationFlags): string {
  const { kind, id, state } = record;
  if (abandon === true && state === 'running') throw new Refusal(OPERATION_ERRORS.stillRunning({ kind, id }));
  const refusal = abandon === true ? undefined : whyNotCancellable(record);
  if (refusal !== undefined) throw new Refusal(refusal);
  return `${abandon === true ? 'abandon' : 'cancel'} ${operationText(record)}`;
}

export async function readRecords(flags: OperationFlags, session: Session): Promise<Found> {
  const cluster = namedCluster(flags.cluster, session);
  return { cluster, records: (await readExisting(cluster, session)).operations?.() ?? [] };
}

/** The random part of an id. */
function shortId(id: string): string {
  return /-([0-9a-f]{6})$/.exec(id)?.[1] ?? id;
}

export function chosen(id: string | undefined, records: readonly OperationRecord[]): OperationRecord {
  const outermost = records.filter(({ parent }) => records.every((other) => other.id !== parent));
  const found =
    id === undefined
      ? (outermost.find(isUnfinished) ?? outermost[0])
      : records.find((record) => record.id === id || shortId(record.id) === id);
  if (found === undefined) throw new Refusal(OPERATION_ERRORS.notFound({ id: id ?? 'on record' }));
  return found;
}

function fieldsOf(
  record: OperationRecord,
  now: Date,
): Readonly<Record<(typeof COLUMNS)[number], string> & Record<string, string | undefined>> {
  const { problem, result } = record;
  const startMs = Date.parse(record.started_at);
  const durationMs = (record.state === 'running' ? now.getTime() : Date.parse(record.ended_at ?? '')) - startMs;
  return {
    ID: record.id,
    Kind: record.kind,
    Detail: record.detail ?? '',
    State: stateText(record),
    On: record.member,
    'Requested by': record.requested_by,
    Started: Number.isNaN(startMs) ? '' : localSeconds(new Date(startMs)),
    Duration: Number.isNaN(durationMs) ? '' : durationText(durationMs),
    Phase: phaseText(record),
    'Part of': record.parent,
    Resumes: record.resumes,
    'Cancelled by': record.cancelled_by,
    Result: JSON.stringify(result),
    Error: problem && `${problem.code}: ${problem.message}`,
    Hint: problem && (record.recovery ?? problem.hint),
  };
}

function stateText({ state, recovery, cancelled_by: by, is_irreversible: isIrreversible }: OperationRecord): string {
  if (state !== 'running') return recovery === undefined ? state : `${state}, unfinished`;
  if (by !== undefined) return 'cancelling';
  return isIrreversible === true ? 'running, irreversible' : state;
}
