// Simulated runs on all cores: this file is what hands them out, and what each worker runs.
import { spawnSync } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { setFlagsFromString } from 'node:v8';
import { isMainThread, parentPort, Worker } from 'node:worker_threads';

const root = resolve(import.meta.dirname, '..');

/**
 * With as many workers as there are cores: compiled sooner and with less inlining it saves more than
 * it runs slower, and what one cycle leaves behind is gone before it is moved anywhere.
 */
const ENGINE_FLAGS = ['--always-sparkplug', '--max-inlined-bytecode-size-cumulative=150', '--max-semi-space-size=32'];

export const load = (file) => import(pathToFileURL(resolve(root, 'dist/sim', file)).href);

/** A tick that is asked for by a promise comes when no promise is left. */
export const atRest = (callback) => void Promise.resolve().then(() => process.nextTick(callback));

export function build() {
  const tsc = resolve(root, 'node_modules/typescript/bin/tsc');
  const { status } = spawnSync(process.execPath, [tsc, '-b', resolve(root, 'src/sim')], { stdio: ['ignore', 2, 2] });
  if (status !== 0) process.exit(1);
}

async function work() {
  const { simulate } = await load('run.js');
  const { MUTANTS } = await load('mutant/mutants.js');
  const answer = async ({ seed, mutant, isControl, isSoak }) => {
    const result = await simulate({
      seed,
      isControl,
      isSoak,
      atRest,
      mutant: MUTANTS.find((each) => each.name === mutant),
    });
    // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a worker's port has no origin
    parentPort.postMessage(result);
  };
  // A run that throws ends the worker, and with it everything: it is a defect of the simulation itself.
  parentPort.on('message', (job) => void answer(job));
}

/** Hands out jobs to one worker per core until there are none; `next` returns undefined when it has none now. */
export function pool(next, done) {
  const size = Math.max(1, Math.min(availableParallelism(), 8));
  const workers = Array.from({ length: size }, () => new Worker(new URL(import.meta.url)));
  const run = (worker) =>
    new Promise((finish, fail) => {
      let job;
      const take = () => {
        job = next();
        if (job === undefined) finish(worker.terminate());
        // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a worker has no origin
        else worker.postMessage(job);
      };
      worker.on('error', fail);
      worker.on('message', (result) => {
        done(job, result);
        take();
      });
      take();
    });
  return Promise.all(workers.map(run));
}

if (isMainThread) ENGINE_FLAGS.forEach((flag) => setFlagsFromString(flag));
else await work();
