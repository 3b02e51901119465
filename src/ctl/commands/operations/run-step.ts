// operations resume and operations undo: find the operation's own command, and run it.
import type { Command } from 'commander';
import { showProgress } from '../../../client/feature-client.ts';
import { isUnfinished, type OperationRecord, operationText } from '../../../core/operations/record.ts';
import { CTL_ERRORS } from '../../../errors/ctl.ts';
import { OPERATION_ERRORS } from '../../../errors/operations.ts';
import { Refusal } from '../../../system/refusal.ts';
import { shellQuote } from '../../../system/shell-quote.ts';
import { confirmPlan } from '../../confirm-plan.ts';
import type { Session } from '../../session.ts';
import { chosen, readRecords } from './operations.ts';
import { hasSteps, type StepName, stepFor } from './steps.ts';
import type { OperationFlags } from './command.ts';

export interface StepRequest extends OperationFlags {
  readonly step: StepName;
  readonly id: string | undefined;
  /** Passed on to the command. */
  readonly extra: readonly string[];
}

/** Returns the exit code, or undefined if the operation's command has reported its own. */
export async function runStep(request: StepRequest, program: Command, session: Session): Promise<number | undefined> {
  const { terminal, dcs } = session;
  const { cluster, records } = await readRecords(request, session);
  let record = request.id === undefined ? latestWithStep(request, records) : chosen(request.id, records);
  if (record.state === 'running' && request.step === 'undo')
    throw refusal(request, record, 'it is running; use "kornakctl operations cancel"');
  if (record.state === 'running' && request.dryRun !== true) {
    // An operation that was just interrupted counts as running until its lease expires.
    terminal.talk(`Waiting for ${operationText(record)} to end`);
    record = await dcs.operations(cluster).follow(record.id, (now) => showProgress(terminal, now));
    if (record.state === 'succeeded') {
      terminal.out(`Success: ${record.kind} ${record.id} has finished`);
      return 0;
    }
  }
  const words = wordsFor(request, record, records);
  const command = commandOf(program, words);
  if (!accepts(command, '--cluster') && cluster !== session.scope)
    throw refusal(request, record, "its command has no --cluster; name that cluster's file with -c");
  terminal.talk(`Operation to ${request.step}: ${operationText(record)}`);
  const flags = [`--cluster=${cluster}`, ...(request.force === true ? ['--force'] : [])];
  return run([...words, ...flags.filter((flag) => accepts(command, flag))], request, program, session);
}

async function run(
  words: readonly string[],
  request: StepRequest,
  program: Command,
  { terminal }: Session,
): Promise<number | undefined> {
  const line = [program.name(), ...words].map(shellQuote).join(' ');
  const plan = {
    action: `run ${line}`,
    question: `Run "${line}"?`,
    declined: CTL_ERRORS.declined({ action: request.step }),
  };
  if (!(await confirmPlan(plan, request, terminal))) return 0;
  if (request.force === true) terminal.talk(`Running ${line}`);
  // Parsing from the top would discard the global options.
  await commandOf(program, words.slice(0, 1)).parseAsync(words.slice(1), { from: 'user' });
  return undefined;
}

function latestWithStep(request: StepRequest, records: readonly OperationRecord[]): OperationRecord {
  const { step } = request;
  const outermost = records.filter(({ parent }) => parent === undefined);
  const able = outermost.filter((it) => stepFor(step, it, records).kind === 'succeeded');
  const record = able.find(isUnfinished) ?? able[0];
  if (record === undefined) throw new Refusal(OPERATION_ERRORS.notFound({ id: `to ${step}` }));
  // The operator may mean that one.
  const later = outermost.find(
    (it) => it.id > record.id && !hasSteps(it) && !['running', 'succeeded'].includes(it.state),
  );
  if (later === undefined || isUnfinished(record)) return record;
  throw refusal(
    request,
    later,
    `it can only be run again; to ${step} the earlier ${record.kind}, give its id, ${record.id}`,
  );
}

function wordsFor(
  request: StepRequest,
  record: OperationRecord,
  records: readonly OperationRecord[],
): readonly string[] {
  const { step, extra } = request;
  const { kind, id } = record;
  const found = stepFor(step, record, records);
  if (found.kind === 'failed') throw refusal(request, record, found.why);
  const { needs, words } = found.value;
  if (needs !== undefined && extra.length === 0)
    throw new Refusal(OPERATION_ERRORS.needsArguments({ step, name: `${kind} ${id}`, id, needs }));
  return [...words, ...extra];
}

function refusal({ step }: StepRequest, { kind, id }: OperationRecord, reason: string): Refusal {
  return new Refusal(OPERATION_ERRORS.noStep({ step, name: `${kind} ${id}`, reason }));
}

function commandOf(parent: Command, [name, ...rest]: readonly string[]): Command {
  const command = parent.commands.find((each) => each.name() === name);
  return command === undefined ? parent : commandOf(command, rest);
}

function accepts(command: Command, flag: string): boolean {
  return command.options.some(({ long }) => long === flag.split('=')[0]);
}
