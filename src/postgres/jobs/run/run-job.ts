import type { Job, JobFacts, JobKind } from '../../../core/model/job.ts';
import { bootstrap } from '../bootstrap/bootstrap.ts';
import { checkpoint } from '../server/checkpoint.ts';
import { clone } from '../bootstrap/clone.ts';
import { copySlots } from '../slots/copy-slots.ts';
import { cutOff } from '../server/cut-off.ts';
import { follow } from '../server/follow.ts';
import type { JobContext } from '../context/job-context.ts';
import { prePromote } from '../server/pre-promote.ts';
import { promote } from '../server/promote.ts';
import { recordDivergence } from '../rewind/record-divergence.ts';
import { recoverCrash } from '../server/recover-crash.ts';
import { restart } from '../server/restart.ts';
import { rewind } from '../rewind/rewind.ts';
import { setAside } from '../directories/set-aside.ts';
import { startPrimary, startStandby } from '../server/start.ts';
import { stop } from '../server/stop.ts';
import { checkWal } from '../server/check-wal.ts';

type Runner<K extends JobKind> = (context: JobContext, job: Extract<Job, { kind: K }>) => Promise<JobFacts>;

const RUNNERS: { readonly [K in JobKind]: Runner<K> } = {
  bootstrap,
  clone,
  startPrimary,
  startStandby,
  follow,
  cutOff,
  prePromote,
  promote,
  stop,
  restart,
  checkWal,
  recoverCrash,
  recordDivergence,
  rewind,
  checkpoint,
  copySlots,
  setAside,
};

export function runJob<K extends JobKind>(context: JobContext, job: Extract<Job, { kind: K }>): Promise<JobFacts> {
  const runner: Runner<K> = RUNNERS[job.kind];
  return runner(context, job);
}
