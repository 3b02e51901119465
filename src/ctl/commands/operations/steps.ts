// Which command resumes or undoes an operation. Those commands take no id, so this also checks that they would act on the given one.
import { isUnfinished, type OperationRecord } from '../../../core/operations/record.ts';

export type StepName = 'resume' | 'undo';

export interface Step {
  readonly words: readonly string[];
  /** The arguments that the operator has to add. */
  readonly needs?: string;
}

type Steps = (record: OperationRecord) => Partial<Record<StepName, Step | false>>;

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
  undo: (it) => ({
    resume: wasCutShort(it) && run('restore --resume'),
    undo: isUnfinished(it) && run('restore --undo'),
  }),
  inspect: (it) => ({ undo: !isIncomplete(it) && run('restore --end-inspection') }),
  upgrade: (it) =>
    it.detail === 'undo' || it.detail === 'finish'
      ? { resume: isIncomplete(it) && run(`upgrade --${it.detail}`) }
      : { resume: wasCutShort(it) && run('upgrade --resume'), undo: hasEffect(it) && run('upgrade --undo') },
  'rolling restart': (it) => ({
    resume: isIncomplete(it) && run(`restart --rolling${it.detail === undefined ? '' : ' --pending'}`),
  }),
  rotation: (it) =>
    isIncomplete(it) ? { resume: run('secrets rotate --resume'), undo: run('secrets rotate --abort') } : {},
  'cluster switchover': (it) =>
    isIncomplete(it)
      ? {
          resume: run('switchover --resume', '--to-cluster FILE'),
          undo: run('switchover --cancel', '--to-cluster FILE'),
        }
      : {},
  setup(it) {
    const [command = 'apply'] = it.detail?.split(' ') ?? [];
    return {
      resume: isIncomplete(it) && ['apply', 'update'].includes(command) && run(`setup ${command}`, 'FILE [OPTIONS]'),
    };
  },
  migration(it) {
    const undo = run('migrate abort');
    if (it.detail === 'start')
      return { resume: isIncomplete(it) ? run('migrate start', '--etcd3 HOSTS') : run('migrate finish'), undo };
    if (!isIncomplete(it)) return {};
    return it.detail === 'abort' ? { resume: undo } : { resume: run('migrate finish'), undo };
  },
};

/** Returns the reason if there is no such step. */
export function stepFor(name: StepName, record: OperationRecord, records: readonly OperationRecord[]): Step | string {
  if (!Object.hasOwn(STEPS, record.kind)) return 'this kind of operation has no such step';
  const step = STEPS[record.kind]?.(record)[name];
  if (!step) return `it has no such step in the state "${record.state}"`;
  const later = records.find((other) => supersedes(other, record));
  return later === undefined ? step : `${later.kind} ${later.id} came after it`;
}

function supersedes(other: OperationRecord, record: OperationRecord): boolean {
  const family = ({ kind }: OperationRecord): string => (kind === 'undo' ? 'restore' : kind);
  if (record.recovery !== undefined || family(other) !== family(record)) return false;
  return other.id > record.id && (hasEffect(other) || other.state === 'interrupted');
}
