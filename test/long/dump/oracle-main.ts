// `npm run restore-oracle`: compares our restores and imports with pg_restore on generated databases, and prints the count.
import { randomInt } from 'node:crypto';
import { parseArgs } from 'node:util';
import { reasonOf } from '../../../src/core/basics/thrown.ts';
import { binDirOf } from '../../support/postgres-versions.ts';
import { checkSeed, LOADS, startOracle } from '../../support/restore-oracle/check.ts';
import { generate } from '../../support/restore-oracle/generate.ts';

const USAGE = `usage: npm run restore-oracle -- [--minutes N | --seeds N] [--seed N] [--versions 15,18] [--only ${LOADS.join(',')}] [--sql]
Without --minutes or --seeds, it runs one seed on each version. Otherwise, the seeds count up from --seed, and the versions alternate.
It goes on after a seed has failed, and then exits with 1. --sql only prints the seed's database.`;
const PROBLEMS_SHOWN = 12;

const { values } = parseArgs({
  options: {
    minutes: { type: 'string', default: '0' },
    seeds: { type: 'string', default: '0' },
    seed: { type: 'string', default: String(randomInt(1_000_000_000)) },
    versions: { type: 'string', default: '15,18' },
    only: { type: 'string', default: LOADS.join() },
    sql: { type: 'boolean', default: false },
  },
});
const minutes = Number(values.minutes);
const count = Number(values.seeds);
const first = Number(values.seed);
const versions = values.versions.split(',').map(Number);
const loads = LOADS.filter((load) => values.only.split(',').includes(load));

function refuse(reason: string): never {
  console.error(`${reason}\n${USAGE}`);
  process.exit(2);
}

if (!(minutes >= 0 && count >= 0) || !Number.isInteger(first)) refuse('--minutes, --seeds and --seed must be numbers');
if (loads.length !== values.only.split(',').length) refuse(`--only ${values.only} names an unknown load`);
if (versions.some((version) => binDirOf(version) === undefined))
  refuse(`PostgreSQL ${values.versions} must be installed`);

async function runSeeds(onEnd: (cleanUp: () => void | Promise<void>) => void): Promise<void> {
  const stopped = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => stopped.abort());
  const servers = [];
  for (const version of versions)
    servers.push({ version, lab: await startOracle(version, onEnd), passed: 0, failed: 0 });
  const startMs = performance.now();
  const goesOn = (turn: number): boolean =>
    minutes === 0 ? turn < (count || versions.length) : performance.now() - startMs < minutes * 60_000;
  for (let turn = 0; goesOn(turn) && !stopped.signal.aborted; turn += 1) {
    const server = servers[turn % servers.length];
    const seed = minutes + count === 0 ? first : first + turn;
    if (server === undefined) break;
    const problems = await checkSeed(server.lab, seed, loads).catch((error: unknown) => [reasonOf(error)]);
    server[problems.length === 0 ? 'passed' : 'failed'] += 1;
    const outcome = problems.length === 0 ? 'passed' : `FAILED with ${problems.length} problems`;
    console.log(`${new Date().toTimeString().slice(0, 8)} --seed ${seed} --versions ${server.version}: ${outcome}`);
    for (const load of new Set(problems.map((text) => text.split(':')[0])))
      for (const text of problems.filter((it) => it.startsWith(load ?? '')).slice(0, PROBLEMS_SHOWN))
        console.log(`  ${text}`);
  }
  const counts = servers.map(
    ({ version, passed, failed }) => `PostgreSQL ${version}: ${passed} seeds passed, ${failed} failed`,
  );
  console.log(`After ${((performance.now() - startMs) / 60_000).toFixed(1)} minutes. ${counts.join('. ')}.`);
  if (servers.some(({ failed }) => failed > 0)) process.exitCode = 1;
}

if (values.sql) console.log(`${generate(first).statements.join(';\n')};`);
else {
  const cleanUps: (() => void | Promise<void>)[] = [];
  try {
    await runSeeds((cleanUp) => cleanUps.unshift(cleanUp));
  } finally {
    for (const cleanUp of cleanUps) await cleanUp();
  }
}
