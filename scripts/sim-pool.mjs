// Runs simulations on all cores. This file is both the dispatcher and the worker.
import { spawnSync } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { setFlagsFromString } from 'node:v8';
import { isMainThread, parentPort, Worker } from 'node:worker_threads';
import { buildTool } from './build-tool.mjs';

const root = resolve(import.meta.dirname, '..');

/**
 * V8 tuning for one worker per core. Compiling earlier with less inlining saves more time than it costs, and a cycle's garbage is
 * collected before it is promoted.
 */
const ENGINE_FLAGS = ['--always-sparkplug', '--max-inlined-bytecode-size-cumulative=150', '--max-semi-space-size=32'];

export const load = (file) => import(pathToFileURL(resolve(root, 'dist/sim', file)).href);

/** A tick scheduled from a promise runs after the microtask queue is empty. */
export const atRest = (callback) => void Promise.resolve().then(() => process.nextTick(callback));

/** A tier's runner has already built dist/, from which other tests are loading modules. */
export async function build() {
  if (process.env.TEST_COMPILED_MODULES !== undefined) return;
  const tsc = resolve(root, 'node_modules/typescript/bin/tsc');
  const { status } = spawnSync(process.execPath, [tsc, '-b', resolve(root, 'sim')], { stdio: ['ignore', 2, 2] });
  if (status !== 0) process.exit(1);
  await buildTool(root, 'sim');
}

async function work() {
  const { simulate } = await load('run.js');
  const { MUTANTS } = await load('mutant/mutants.js');
  const answer = async ({ mutant, ...request }) => {
    const result = await simulate({ ...request, atRest, mutant: MUTANTS.find((each) => each.name === mutant) });
    // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a worker's port has no origin
    parentPort.postMessage(result);
  };
  // An exception is a defect in the simulation itself, so it ends the worker and the process.
  parentPort.on('message', (job) => void answer(job));
}

/** Dispatches jobs to one worker per core until none are left. `next` returns undefined if it has no job at the moment. */
export function pool(next, done) {
  const size = Math.max(1, Math.min(availableParallelism(), 8));
  const workers = Array.from({ length: size }, () => new Worker(new URL(import.meta.url)));
  const run = (worker) =>
    new Promise((finish, fail) => {
      let job;
      let startedMs;
      const take = () => {
        job = next();
        startedMs = performance.now();
        if (job === undefined) finish(worker.terminate());
        // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a worker has no origin
        else worker.postMessage(job);
      };
      worker.on('error', fail);
      worker.on('message', (result) => {
        done(job, result, (performance.now() - startedMs) / 1000);
        take();
      });
      take();
    });
  return Promise.all(workers.map(run));
}

if (isMainThread) ENGINE_FLAGS.forEach((flag) => setFlagsFromString(flag));
else await work();
