// The jobs of `npm run test:long`: every test file under test/long, some of them again with other versions, and the programs listed here.
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { RELEASE_SET } from './release-set.mjs';
import { program, root, vitest, withPath } from './step.mjs';

const script = (name, ...args) => program(name, 'npm', 'run', '--silent', ...args);
const node = (name, ...args) => program(name, 'node', ...args);
/** Tests of a faster tier that try more cases when this variable is set. */
const longRun = (job) => ({ ...job, env: { KORNAK_TEST_LONG: '1' } });

function testFiles() {
  return readdirSync(join(root, 'test/long'), { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.test.ts'))
    .map((file) => vitest(file.replace(/\.test\.ts$/, ''), '--project', 'long', `test/long/${file}`));
}

const PROGRAMS = [
  node('sim/mutants', 'scripts/sim.mjs', '--mutants', '--all'),
  node('sim/soak', 'scripts/sim.mjs', '--soak'),
  node('removal/rules', 'scripts/without-rules.mjs'),
  node('removal/safety', 'scripts/without-safety.mjs'),
  longRun(vitest('sim/determinism', '--project', 'seeds', 'determinism')),
  longRun(vitest('property/long', '--project', 'property')),
  script('chaos/loopback', 'chaos', '--', '--mode', 'quorum'),
  script('chaos/network', 'chaos', '--', '--net'),
  ...['calm', 'config', 'heavy', 'memory'].map((name) => script(`soak/${name}`, `soak:${name}`)),
];

/** The tests that boot machines, which run Debian 12 by default. Debian 13 already has the major upgrade's target. */
const ON_MACHINES = /^(disasters\/|guide\/|setup\/(?!major-upgrade)|packaging\/systemd)/;
/** The tests that depend on the version of etcd, a proxy or pgBackRest. */
const VERSION_DEPENDENT = /^(backup|drivers|restore|routing|failsafe)\/|etcd/;
/** The tests that also run with Debian 13's etcd and proxies. */
const ON_CURRENT_PROXIES = /^(routing\/haproxy|drivers\/power-loss)/;
const FASTER_VERSION_DEPENDENT = [
  vitest('etcd/contract', '--project', 'contract', '--no-file-parallelism'),
  ...['backup', 'restore', 'routing'].map((area) => vitest(`${area}/integration`, `test/integration/${area}/`)),
];

const onDebian13 = (job) => ({ ...job, name: `debian-13/${job.name}`, env: { KORNAK_TEST_DEBIAN: '13' } });
const withNewerPrograms = (job) => ({
  ...job,
  name: `newer/${job.name}`,
  command: ['node', 'dist/lab/debian/with-newer-programs.js', ...job.command],
});

/** These jobs use every core, or fail if they do not get one. */
const RUNS_ALONE =
  /^(sim|removal|property|chaos|soak|busy)\/|^(alerts\/busy|probe\/quiet|guard\/hardship|interfaces\/rest-load|hardware\/watchdog)$/;

/** scripts/verify.mjs records every run of it, with the number of skipped tests. */
const NPM_TEST = { ...program('npm-test', 'npm', 'test'), runsAlone: true, recordsItself: true };

export function longJobs() {
  const files = testFiles();
  const matching = (pattern) => files.filter(({ name }) => pattern.test(name));
  const repeated = [
    ...matching(ON_MACHINES).map(onDebian13),
    ...matching(ON_CURRENT_PROXIES).map((job) => onDebian13({ ...withNewerPrograms(job), name: job.name })),
    ...[...matching(VERSION_DEPENDENT), ...FASTER_VERSION_DEPENDENT].map(withNewerPrograms),
  ];
  return [...files, ...repeated, ...PROGRAMS]
    .map((job) => (job.name.startsWith('sim/') ? withPath(process.env.SIM_NODE_BIN, job) : job))
    .map((job) => ({ ...job, runsAlone: RUNS_ALONE.test(job.name) }))
    .toSorted((a, b) => a.name.localeCompare(b.name, 'en'));
}

export function releaseJobs() {
  const all = [...longJobs(), NPM_TEST];
  return RELEASE_SET.flatMap((wanted) => {
    const jobs = all.filter(({ name }) => (wanted.endsWith('/') ? name.startsWith(wanted) : name === wanted));
    if (jobs.length === 0) throw new Error(`scripts/tiers/release-set.mjs names "${wanted}", which is not a job`);
    return jobs;
  });
}
