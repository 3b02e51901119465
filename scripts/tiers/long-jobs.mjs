// The jobs of `npm run test:long`: every test file under test/long, and the programs listed here.
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { readLastPasses } from './last-passes.mjs';
import { RELEASE_JOBS } from './release-jobs.mjs';
import { onBuild, program, root, vitest, withPath } from './step.mjs';
import { withVersionSets } from './version-sets.mjs';

const script = (name, ...args) => program(name, 'npm', 'run', '--silent', ...args);
const node = (name, ...args) => program(name, 'node', ...args);
/** Tests of a faster tier that try more cases when this variable is set. */
const longRun = (job) => ({ ...job, env: { KORNAK_TEST_LONG: '1' } });

function testFiles() {
  return readdirSync(join(root, 'test/long'), { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.test.ts'))
    .map((file) => vitest(file.replace(/\.test\.ts$/, ''), '--project', 'long', `test/long/${file}`));
}

/**
 * Chaos and the soaks run in a short form here. Their commands default to the long one, and to new seeds.
 * These seeds give a variety of faults, and a job that has failed meets the same ones again.
 */
const PROGRAMS = [
  onBuild(node('sim/mutants', 'scripts/sim.mjs', '--mutants', '--sample')),
  onBuild(node('removal/safety', 'scripts/without-safety.mjs')),
  longRun(vitest('sim/determinism', '--project', 'seeds', 'determinism')),
  longRun(vitest('property/long', '--project', 'property')),
  script('chaos/loopback', 'chaos', '--', '--mode', 'quorum', '--from', '9', '--rounds', '5'),
  script('chaos/network', 'chaos', '--', '--net', '--from', '5', '--rounds', '5'),
  script('soak/calm', 'soak:calm', '--', '--seed', '9', '--minutes', '2'),
  script('soak/heavy', 'soak:heavy', '--', '--scale', '20'),
  script('soak/memory', 'soak:memory', '--', '--minutes', '4', '--warm-minutes', '2', '--changes', '24'),
  {
    ...vitest('applications/vendure', '--project', 'long', 'test/long/applications/installed.test.ts'),
    env: { KORNAK_TEST_APPLICATIONS: 'vendure' },
  },
  vitest('etcd/contract', '--project', 'contract', '--no-file-parallelism'),
  ...['backup', 'restore', 'routing'].map((area) => vitest(`${area}/integration`, `test/integration/${area}/`)),
];

/** These jobs use every core, or fail if they do not get one. */
const RUNS_ALONE =
  /^(removal|property|chaos|soak|busy|troubles)\/|^(alerts\/busy|outages\/postmortems|history\/(unseen|shop-day|shop-outages)|applications\/installed|probe\/quiet|guard\/hardship|interfaces\/rest-load|hardware\/watchdog|setup\/small-machine)$/;

/** The simulations have their own clock, so they can wait for a core while other jobs run. */
const isSimulation = ({ name }) => name.startsWith('sim/');

/** These tests only compute, so their duration depends on their share of a core. The job's own limit ends a hang. */
const ONLY_COMPUTES = /^(sim|removal|property)\//;
const withoutTimeout = (job) => ({ ...job, command: [...job.command, '--testTimeout=0'] });

/** scripts/verify.mjs records every run of it, with the number of skipped tests. */
const NPM_TEST = { ...program('npm-test', 'npm', 'test', '--', '--all'), runsAlone: true, recordsItself: true };

/** With `debian`, every job that can use that set of programs gets it, and the others are left out. */
export function longJobs(debian) {
  return [...testFiles(), ...PROGRAMS]
    .map((job) => (job.isVitest ? onBuild(job) : job))
    .map((job) => (job.isVitest && ONLY_COMPUTES.test(job.name) ? withoutTimeout(job) : job))
    .map((job) => (isSimulation(job) ? withPath(process.env.SIM_NODE_BIN, job) : job))
    .map((job) => ({ ...job, runsAlone: RUNS_ALONE.test(job.name), runsInBackground: isSimulation(job) }))
    .toSorted((a, b) => a.name.localeCompare(b.name, 'en'))
    .flatMap((job) => withVersionSets(job, debian));
}

const SHORT_SECONDS_MAX = 60;

/** The names of the release check's long jobs: the listed ones, and those whose last pass took up to a minute. */
export function releaseJobNames() {
  const seconds = new Map(readLastPasses().map((entry) => [entry.job, entry.seconds]));
  const short = longJobs().filter(({ name }) => seconds.get(name) <= SHORT_SECONDS_MAX);
  return new Set([...RELEASE_JOBS, ...short.map(({ name }) => name)]);
}

/** Fails if a listed job is missing, so that renaming a test cannot take it out of the check. */
export function releaseJobs() {
  const jobs = longJobs();
  const missing = RELEASE_JOBS.filter((name) => !jobs.some((job) => job.name === name));
  if (missing.length > 0)
    throw new Error(`no job is named ${missing.join(', ')}; correct scripts/tiers/release-jobs.mjs`);
  return [NPM_TEST, ...[...releaseJobNames()].map((name) => jobs.find((job) => job.name === name))];
}

/** Every name under which a result can be recorded. */
export const allJobNames = () => [NPM_TEST, ...longJobs(12), ...longJobs(13)].map(({ name }) => name);
