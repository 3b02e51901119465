// Runs `npm run check`, `npm test` and `npm test -- --all`. Every step runs even if an earlier one failed.
import { availableParallelism } from 'node:os';
import { pathToFileURL } from 'node:url';
import { endOfRun, record, startOfRun } from './tiers/ledger.mjs';
import { onBuild, program, runStep, vitest, watchForInterrupt, withPath } from './tiers/step.mjs';
import { printSummary } from './tiers/summary.mjs';

/** Stops a run that hangs. A slow machine should stay well below this. */
const RUN_MS_MAX = 40 * 60_000;

const script = (name) => program(name, 'npm', 'run', '--silent', name);
const project = (name, ...args) => vitest(name, '--project', name, ...args);
const simulation = (name) => withPath(process.env.SIM_NODE_BIN, onBuild(project(name)));

/** A plan is a list of groups. The steps of a group run in parallel. */
const check = [
  [script('types'), script('lint'), script('format:check'), script('wording'), script('generate:check')],
  [
    // vitest would use one worker on two cores, and many unit tests wait for sockets or child processes.
    onBuild(
      vitest('unit, property', '--project', 'unit', '--project', 'property', `--maxWorkers=${availableParallelism()}`),
    ),
    simulation('sim'),
  ],
];
/** What `npm test` runs on real servers, without root or namespaces. The first has a switchover and a failover under writes. */
const ESSENTIALS = ['routing/proxies', 'backup/backup', 'restore/restore'].map(
  (name) => `test/integration/${name}.test.ts`,
);
const plans = {
  check,
  test: [...check, [onBuild(vitest('real servers', '--project', 'integration', '--maxWorkers=3', ...ESSENTIALS))]],
  all: [
    ...check,
    [onBuild(project('process', '--maxWorkers=2')), simulation('seeds')],
    [script('dead-code'), onBuild(project('launch', '--maxWorkers=2')), onBuild(project('contract'))],
    [onBuild(project('integration', '--maxWorkers=3'))],
  ],
};

/** Returns the exit code. With --plain-total in `args`, the last line does not count the skipped tests. */
export async function verify(plan, args) {
  // No test here downloads anything, and with this variable each of their many Node.js processes would first parse every CA.
  delete process.env.NODE_EXTRA_CA_CERTS;
  const start = startOfRun();
  const startedMs = performance.now();
  const deadlineMs = startedMs + RUN_MS_MAX;
  const isInterrupted = watchForInterrupt();
  const outcomes = [];
  for (const steps of plans[plan]) {
    if (isInterrupted()) break;
    console.log(`\n── ${steps.map(({ name }) => name).join(', ')}`);
    outcomes.push(...(await Promise.all(steps.map((step) => runStep(step, deadlineMs)))));
  }
  if (plan === 'all') {
    const sum = (key) => outcomes.reduce((total, outcome) => total + outcome[key], 0);
    const counts = { passed: sum('passed'), failed: sum('failed'), skipped: sum('skipped') };
    const seconds = (performance.now() - startedMs) / 1000;
    const log = outcomes.flatMap((it) => (it.failed > 0 ? [`── ${it.name} failed\n${it.log}\n`] : [])).join('');
    const violations = outcomes.flatMap((outcome) => outcome.violations);
    const retried = outcomes.flatMap((outcome) => outcome.retried);
    const isUnfinished = isInterrupted() && outcomes.every((it) => it.failed === 0 || it.wasStopped);
    record(endOfRun(start), { name: 'npm-test', ...counts, seconds, log, violations, retried, isUnfinished });
  }
  const failed = printSummary(outcomes, { isPlainTotal: args.includes('--plain-total') });
  // `npm test` has installed what it needs, so a skipped test means that this did not work.
  const isIncomplete = plan === 'test' && outcomes.some(({ skipped }) => skipped > 0);
  return failed === 0 && !isIncomplete && !isInterrupted() ? 0 : 1;
}

if (import.meta.url === pathToFileURL(process.argv[1] ?? '').href)
  process.exitCode = await verify(process.argv[2], process.argv.slice(3));
