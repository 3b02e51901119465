// Which command resumes or undoes an operation. Those commands take no id, so this also checks that they would act on the given one.
import { failed, type Result, succeeded } from '../../../core/basics/result.ts';
import { isUnfinished, type OperationRecord } from '../../../core/operations/record.ts';
import { CLUSTER_SWITCH_ERRORS } from '../../../errors/cluster-switch.ts';

export type StepName = 'resume' | 'undo';

export interface Step {
  readonly words: readonly string[];
  /** The arguments that the operator has to add. */
  readonly needs?: string;
}

type Steps = (record: OperationRecord, records: readonly OperationRecord[]) => Partial<Record<StepName, Step | false>>;

const run = (line: string, needs?: string): Step => ({ words: line.split(' '), ...(needs && { needs }) });
const isIncomplete = ({ state }: OperationRecord): boolean => state !== 'succeeded';
/** False for a restore or an upgrade that stopped before it changed the cluster, or that rolled back. */
const hasEffect = (record: OperationRecord): boolean =>
  record.state === 'succeeded' || record.is_irreversible === true || isUnfinished(record);
const wasCutShort = (record: OperationRecord): boolean =>
  record.state === 'interrupted' || (isIncomplete(record) && hasEffect(record));

const STEPS: Readonly<Record<string, Steps>> = {
  restore: (it) => ({
    resume: wasCutShort(it) && run('restore --resume'),
    undo: hasEffect(it) && run('restore --undo'),
  }),
  undo: (it, records) => ({
    resume: wasCutShort(it) && continuedUndo(it, records),
    undo: isUnfinished(it) && run('restore --undo'),
  }),
  inspect: (it) => ({ undo: !isIncomplete(it) && { words: ['restore', '--end-inspection', `--member=${it.member}`] } }),
  upgrade: (it) =>
    it.detail === 'undo' || it.detail === 'finish'
      ? { resume: isIncomplete(it) && run(`upgrade --${it.detail}`) }
      : { resume: wasCutShort(it) && run('upgrade --resume'), undo: hasEffect(it) && run('upgrade --undo') },
  'rolling restart': (it) => ({
    resume: isIncomplete(it) && run(`restart --rolling${it.detail === undefined ? '' : ' --pending'}`),
  }),
  rotation(it) {
    if (!isIncomplete(it)) return {};
    const undo = run('secrets rotate --abort');
    return { resume: it.data?.['is_abort'] === true ? undo : run('secrets rotate --resume'), undo };
  },
  'cluster switchover'(it) {
    if (!isIncomplete(it)) return {};
    const undo = run('switchover --cancel', '--to-cluster FILE');
    if (it.detail === 'abandon') return { resume: run('switchover --abandon'), undo };
    const isCancelling = it.detail === 'cancel' && it.problem?.code !== CLUSTER_SWITCH_ERRORS.tooLate.code;
    return { resume: isCancelling ? undo : run('switchover --resume', '--to-cluster FILE'), undo };
  },
  setup(it) {
    const command = setupCommandOf(it);
    return {
      resume:
        isIncomplete(it) &&
        ['apply', 'update', 'replace-ca', 'replace-secrets'].includes(command) &&
        run(`setup ${command}`, 'FILE [OPTIONS]'),
    };
  },
  'host update': (it) => ({ resume: isUnfinished(it) && run('setup window --resume') }),
  migration(it) {
    const undo = run('migrate abort');
    if (it.detail === 'start')
      return { resume: isIncomplete(it) ? run('migrate start', '--etcd3 HOSTS') : run('migrate finish'), undo };
    if (!isIncomplete(it)) return {};
    return it.detail === 'abort' ? { resume: undo } : { resume: run('migrate finish'), undo };
  },
};

/**
 * Switching back to the earlier data is a run of its own. A rollback inherits the run of its restore, which `restore --resume` would
 * complete. Once it has released the cluster, `restore --undo` could act on the restore before that one.
 */
function continuedUndo(record: OperationRecord, records: readonly OperationRecord[]): Step | false {
  const previous = records.find(({ id }) => id === record.resumes);
  if (record.resumes !== undefined && previous === undefined) return false;
  if (record.data?.['run'] !== previous?.data?.['run']) return run('restore --resume');
  return isUnfinished(record) && run('restore --undo');
}

/** The hosts or the plan's summary may follow the command, as in "update pg1" and "apply: Adds pg4." */
function setupCommandOf({ detail }: OperationRecord): string {
  return detail?.split(/[ :]/)[0] ?? 'apply';
}

export function hasSteps({ kind }: OperationRecord): boolean {
  return Object.hasOwn(STEPS, kind);
}

/** Fails if the operation has no such step, or a later operation has superseded it. */
export function stepFor(name: StepName, record: OperationRecord, records: readonly OperationRecord[]): Result<Step> {
  if (!hasSteps(record)) return failed('this kind of operation has no such step');
  const step = STEPS[record.kind]?.(record, records)[name];
  if (!step) return failed(`it has no such step in the state "${record.state}"`);
  const later = records.find((other) => supersedes(other, record));
  return later === undefined ? succeeded(step) : failed(`${later.kind} ${later.id} came after it`);
}

/** Operations of one family act on the same thing. */
function family(record: OperationRecord): string {
  if (record.kind === 'setup') return `setup ${setupCommandOf(record)}`;
  if (record.kind === 'inspect') return `inspect ${record.member}`;
  return record.kind === 'undo' ? 'restore' : record.kind;
}

function supersedes(other: OperationRecord, record: OperationRecord): boolean {
  if (record.recovery !== undefined || family(other) !== family(record)) return false;
  return other.id > record.id && (hasEffect(other) || other.state === 'interrupted');
}
