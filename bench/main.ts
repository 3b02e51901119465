import { writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { parseArgs, type ParseArgsConfig } from 'node:util';
import { SHOP_SIZE } from '../lab/busy-shop/busy-shop.ts';
import { namespacesMissing } from '../lab/network/namespaces.ts';
import { isSyncMode, type SyncMode } from '../lab/cluster/member-config.ts';
import { type ProductName, PRODUCTS } from '../src/local/cluster/product.ts';
import { COMMAND_IDS, measureCommands } from './commands/measure.ts';
import { CRASH_IDS, measureCrashes } from './crash/measure.ts';
import { crashTables } from './crash/tables.ts';
import { measureDrivers } from './drivers.ts';
import { DUMP_PARTS, measureDumpRestore } from './dump/measure.ts';
import { measureFailover, START } from './failover/measure.ts';
import { FAULTS } from './failover/faults.ts';
import { GROWTH_PARTS, measureGrowth } from './growth/measure.ts';
import { measureImport } from './import/measure.ts';
import { Journal, JOURNAL, readJournal } from './journal.ts';
import { measureBufferList } from './cost/buffer-list.ts';
import { measureChecksums } from './cost/checksums.ts';
import { measureMemory } from './cost/memory.ts';
import { measureTableChecks } from './cost/table-checks.ts';
import { measureHistory } from './history/measure.ts';
import { BUSY_IDS, measureBusyShop } from './outages/busy/measure.ts';
import { measureOutages } from './outages/measure.ts';
import { OUTAGE_IDS } from './outages/schedule.ts';
import { REPORT_FOLDER, writeReport } from './report/write-report.ts';
import { measureRouting, ROUTING_PARTS } from './routing/measure.ts';
import { measureStack, STACK_WORKLOADS } from './routing/stack.ts';
import { SHOP_EVENT_IDS } from './shop/events.ts';
import { measureShop } from './shop/measure.ts';
import { SETUPS } from './stability/disturbances.ts';
import { measureStability } from './stability/measure.ts';
import { INSTALLED_DISTURBANCES, measureInstalledStability } from './stability/virtual-ip.ts';

const DISTURBANCE_IDS = [...SETUPS.flatMap(({ disturbances }) => disturbances), ...INSTALLED_DISTURBANCES].map(
  ({ id }) => id,
);
const USAGE = `usage: npm run bench -- failover [--peer patroni] [--runs N] [--mode on|quorum|off] [--fault ID]... [--busy] [--pooled]
       npm run bench -- shop     [--peer patroni] [--runs N] [--baseline CHECKOUT] [--fault EVENT]... [--seconds S]
       npm run bench -- outages  [--peer patroni] [--runs N] [--baseline CHECKOUT] [--plain] [--mode on|quorum]
                                 [--only ${OUTAGE_IDS.join(',')}]
       npm run bench -- outages --busy [--runs N] [--baseline CHECKOUT] [--only ${BUSY_IDS.join(',')}]
                                 [--scale N] [--total-mb MB] [--hot-mb MB] [--buffers-mb MB] [--seconds S]
       npm run bench -- drivers  [--runs N] [--pooled] [--routed]
       npm run bench -- crash    [--peer patroni] [--runs N] [--fault ${CRASH_IDS.join('|')}]...
                                 [--sizes 20,2000 (MB of WAL)] [--lag MB] [--rejoin-runs N]
       npm run bench -- crash-report
       npm run bench -- stability [--runs N] [--mode on|quorum|off] [--fault ID]... [--no-peer]
       npm run bench -- growth   [--runs N] [--fault ${GROWTH_PARTS.join('|')}]... [--sizes N,N]
       npm run bench -- history  [--seconds S] [--baseline CHECKOUT]
       npm run bench -- checksums [--seconds S]
       npm run bench -- memory   [--seconds S] [--baseline CHECKOUT] [--plain]
       npm run bench -- routing  [--runs N] [--fault ${ROUTING_PARTS.join('|')}]...
       npm run bench -- stack    [--runs N] [--seconds S] [--baseline CHECKOUT] [--fault ${STACK_WORKLOADS.join('|')}]...
       npm run bench -- buffer-list [--sizes 64 (GB of shared buffers)]
       npm run bench -- table-checks [--sizes 10000]
       npm run bench -- import   [--runs N] [--sizes 200,2048 (MB)]
       npm run bench -- dump-restore [--runs N] [--only ${DUMP_PARTS.join(',')}] [--sizes N,N]
       npm run bench -- commands [--runs N] [--baseline CHECKOUT] [--only ID,ID]
       npm run bench -- report
Starts clusters on this machine, measures them and removes them. Results are appended to --journal (build/bench/runs.jsonl).
report turns the journal's failover runs into build/bench/report.md. --json FILE also writes the results of this run to FILE.
--peer patroni measures the installed Patroni beside Kornak in the same run; --peer-only leaves Kornak out.
--peer-at-once runs Patroni's slow faults on parallel clusters. --peer-runs N repeats its faults less often.
failover --busy adds pgbench, a spread checkpoint, a long report on each replica and a logical subscriber.
--pooled connects the clients through PgBouncer and HAProxy.
--lag leaves WAL for the standby to replay.
--rejoin-runs N waits for the old primary only in the first N runs of a row. 0 never waits.
memory also reports an idle node's CPU by program. --plain leaves out backups and the dashboard.
crash-report prints the tables for all crash runs in the journal. Each run's merged logs are in traces/ beside it.
KORNAK_TEST_DEBIAN=13 gives the installed cluster Debian 13's etcd and proxies.
KORNAK_TEST_PATRONI names another Patroni program, with patronictl in the same directory.
Faults: ${[START, ...FAULTS.map(({ id }) => id)].join(', ')}
shop runs transactions on a network with delay. Its --baseline makes single inserts, and --seconds is the time of lossy-network.
Events: ${SHOP_EVENT_IDS.join(', ')}
outages gives the README's primary 10 switchovers, 10 kills and 10 power cuts. The other events occur 3 times for every 10 of those,
and all events twice on Patroni. Its --mode replaces this build's default, and --plain adds a cluster without a bucket.
outages --busy runs each event 3 times in a shop with ${SHOP_SIZE.totalMB} MB, of which ${SHOP_SIZE.hotMB} MB are in use, on limited disks. --scale multiplies
the total. Without --only, the baseline runs idle, warm and writes. --seconds is the time of an idle run. Logs go to traces/.
commands times kornakctl and the dashboard on a node and over SSH. Its --baseline is measured instead of this build.
Conditions and commands: ${COMMAND_IDS.join(', ')}
stack also measures the default paths of Autobase and Pigsty. Its --baseline prints other settings for jdbc and asyncpg.
drivers --routed puts the nodes in three subnets, and compares the local proxy with the virtual IP.
stability runs each disturbance three times in modes quorum, on and off, and once on Patroni. It exits 1 if Kornak stops a primary,
suspends one without a cut, loses a row, or changes /sync in calm or vip-calm.
The vip- disturbances run on the installed cluster, where a move of the virtual IP or a client's error counts too.
Disturbances: ${DISTURBANCE_IDS.join(', ')}
`;

const OPTIONS = {
  help: { type: 'boolean', default: false },
  peer: { type: 'string' },
  'peer-only': { type: 'boolean', default: false },
  'peer-at-once': { type: 'boolean', default: false },
  'no-peer': { type: 'boolean', default: false },
  routed: { type: 'boolean', default: false },
  plain: { type: 'boolean', default: false },
  busy: { type: 'boolean', default: false },
  pooled: { type: 'boolean', default: false },
  'peer-runs': { type: 'string' },
  runs: { type: 'string' },
  seconds: { type: 'string' },
  mode: { type: 'string', multiple: true },
  fault: { type: 'string', multiple: true, default: [] },
  only: { type: 'string', multiple: true, default: [] },
  scale: { type: 'string', default: '1' },
  'total-mb': { type: 'string', default: String(SHOP_SIZE.totalMB) },
  'hot-mb': { type: 'string', default: String(SHOP_SIZE.hotMB) },
  'buffers-mb': { type: 'string', default: String(SHOP_SIZE.buffersMB) },
  baseline: { type: 'string' },
  lag: { type: 'string', default: '0' },
  'rejoin-runs': { type: 'string' },
  sizes: { type: 'string' },
  journal: { type: 'string', default: JOURNAL },
  json: { type: 'string' },
} satisfies ParseArgsConfig['options'];

function parseCommandLine(): ReturnType<typeof parseArgs<{ allowPositionals: true; options: typeof OPTIONS }>> {
  try {
    return parseArgs({ allowPositionals: true, options: OPTIONS });
  } catch (error) {
    return refuse(error instanceof Error ? error.message : String(error));
  }
}

const { positionals, values } = parseCommandLine();
if (values.help) {
  process.stdout.write(USAGE);
  process.exit(0);
}

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}

function refuse(why: string): never {
  process.stderr.write(`${why}\n${USAGE}`);
  process.exit(2);
}

function count(text: string, what: string, least = 1): number {
  const number = Number(text);
  return Number.isInteger(number) && number >= least
    ? number
    : refuse(`${what} must be a whole number of at least ${least}: ${text}`);
}

function modes(fallback: readonly SyncMode[] = ['on']): readonly SyncMode[] {
  return (values.mode ?? fallback).map((mode) =>
    isSyncMode(mode) ? mode : refuse(`--mode ${mode} must be on, quorum or off`),
  );
}

function outageMode(): SyncMode | undefined {
  const [mode, ...others] = modes([]);
  return mode === 'off' || others.length > 0 ? refuse('outages takes one --mode, on or quorum') : mode;
}

function peerOf(name: string | undefined): 'patroni' | undefined {
  return name === undefined || name === 'patroni' ? name : refuse(`--peer ${name}: only patroni is supported`);
}

/** The requested products that are installed. */
function products(): readonly ProductName[] {
  const peer = peerOf(values.peer);
  const asked: readonly ProductName[] = [
    ...(values['peer-only'] ? [] : (['kornak'] as const)),
    ...(peer === undefined ? [] : [peer]),
  ];
  return asked.filter((name) => {
    const why = PRODUCTS[name].missing();
    if (why !== undefined) say(`${name} is skipped: ${why}`);
    return why === undefined;
  });
}

function sizes(fallback: readonly number[]): readonly number[] {
  return values.sizes?.split(',').map((text) => count(text, '--sizes')) ?? fallback;
}

function faults(ids: readonly string[] = [START, ...FAULTS.map(({ id }) => id)]): readonly string[] {
  const known = new Set(ids);
  const asked = [...values.fault, ...values.only.flatMap((list) => list.split(','))];
  const unknown = asked.find((id) => !known.has(id));
  return unknown === undefined ? asked : refuse(`unknown fault: ${unknown}`);
}

const runs = count(values.runs ?? (positionals[0] === 'stability' ? '3' : '5'), '--runs');
const peerRuns = count(values['peer-runs'] ?? String(runs), '--peer-runs');
const seconds = count(values.seconds ?? '30', '--seconds');
const journal = new Journal(values.journal);

async function stability(): Promise<void> {
  const missing = namespacesMissing();
  if (missing !== undefined) throw new Error(`stability needs network namespaces: ${missing}`);
  const order = { only: faults(DISTURBANCE_IDS), journal, say };
  let stopped = 0;
  for (const mode of values['peer-only'] ? [] : modes(['quorum', 'on', 'off']))
    stopped += await measureStability({ ...order, product: 'kornak', mode, runs });
  const harmful = values['peer-only'] ? 0 : await measureInstalledStability({ ...order, runs });
  const noPeer = values['no-peer'] ? '--no-peer' : PRODUCTS.patroni.missing();
  if (noPeer === undefined) await measureStability({ ...order, product: 'patroni', mode: 'on', runs: 1 });
  else say(`patroni is skipped: ${noPeer}`);
  if (stopped > 0) throw new Error(`Kornak harmed a healthy cluster in ${stopped} runs`);
  if (harmful > 0) throw new Error(`${harmful} disturbances harmed the installed cluster`);
}

function busyShop(): Promise<void> {
  if (values.peer !== undefined || values.plain) refuse('outages --busy supports neither --peer nor --plain');
  const totalMB = count(values['total-mb'], '--total-mb') * count(values.scale, '--scale');
  const hotMB = count(values['hot-mb'], '--hot-mb');
  if (hotMB > totalMB) refuse(`--hot-mb ${hotMB} must not exceed the total of ${totalMB} MB`);
  return measureBusyShop({
    runs: count(values.runs ?? '3', '--runs'),
    seconds: count(values.seconds ?? '20', '--seconds'),
    only: faults(BUSY_IDS),
    baseline: values.baseline,
    size: { totalMB, hotMB, buffersMB: count(values['buffers-mb'], '--buffers-mb') },
    traceDir: join(dirname(values.journal), 'traces'),
    journal,
    say,
  });
}

const COMMANDS: Readonly<Record<string, () => Promise<unknown>>> = {
  failover: async () => {
    const order = {
      runs,
      peerRuns,
      journal,
      say,
      products: products(),
      only: faults(),
      hostsMissing: namespacesMissing(),
    };
    for (const mode of modes())
      await measureFailover({
        ...order,
        mode,
        isBusy: values.busy,
        isPooled: values.pooled,
        isPeerAtOnce: values['peer-at-once'],
      });
  },
  shop: () =>
    measureShop({
      products: products(),
      runs,
      peerRuns,
      only: faults(SHOP_EVENT_IDS),
      baseline: values.baseline,
      lossySeconds: count(values.seconds ?? '300', '--seconds'),
      traceDir: join(dirname(values.journal), 'traces'),
      journal,
      say,
    }),
  outages: () =>
    values.busy
      ? busyShop()
      : measureOutages({
          products: products(),
          runs: count(values.runs ?? '10', '--runs'),
          peerRuns: count(values['peer-runs'] ?? '2', '--peer-runs'),
          mode: outageMode(),
          only: faults(OUTAGE_IDS),
          baseline: values.baseline,
          addsPlain: values.plain,
          isPeerAtOnce: values['peer-at-once'],
          traceDir: join(dirname(values.journal), 'traces'),
          journal,
          say,
        }),
  drivers: () =>
    measureDrivers({
      runs: count(values.runs ?? '3', '--runs'),
      isPooled: values.pooled,
      isRouted: values.routed,
      journal,
      say,
    }),
  crash: () =>
    measureCrashes({
      products: products(),
      runs,
      peerRuns,
      rejoinRuns: count(values['rejoin-runs'] ?? String(Math.max(runs, peerRuns)), '--rejoin-runs', 0),
      only: faults(CRASH_IDS),
      sizes: sizes([20, 2_000]),
      lagMB: count(values.lag, '--lag', 0),
      traceDir: join(dirname(values.journal), 'traces'),
      journal,
      say,
    }),
  'crash-report': () => Promise.resolve(say(crashTables(readJournal(values.journal)))),
  stability,
  growth: () => {
    const given = values.sizes === undefined ? undefined : sizes([]);
    return measureGrowth({ only: faults(GROWTH_PARTS), sizes: given, runs, journal, say });
  },
  history: () => measureHistory({ seconds, journal, say }, values.baseline),
  checksums: () => measureChecksums({ seconds, journal, say }),
  memory: () => measureMemory({ seconds, journal, say, baseline: values.baseline, isPlain: values.plain }),
  routing: () =>
    measureRouting({ runs: count(values.runs ?? '20', '--runs'), only: faults(ROUTING_PARTS), journal, say }),
  stack: () => measureStack({ runs, seconds, only: faults(STACK_WORKLOADS), baseline: values.baseline, journal, say }),
  'buffer-list': () => measureBufferList({ sizes: sizes([64]), journal, say }),
  'table-checks': () => measureTableChecks({ sizes: sizes([10_000]), journal, say }),
  import: () => measureImport({ sizes: sizes([200, 2048]), runs, journal, say }),
  'dump-restore': () =>
    measureDumpRestore({
      only: faults(DUMP_PARTS),
      sizes: values.sizes === undefined ? undefined : sizes([]),
      runs: count(values.runs ?? '2', '--runs'),
      journal,
      say,
    }),
  commands: () =>
    measureCommands({
      runs: count(values.runs ?? '3', '--runs'),
      only: faults(COMMAND_IDS),
      baseline: values.baseline,
      journal,
      say,
    }),
  report: () => writeReport(values.journal, REPORT_FOLDER),
};

const [name = ''] = positionals;
const command = Object.hasOwn(COMMANDS, name) ? COMMANDS[name] : undefined;
if (command === undefined || positionals.length > 1) refuse(`no such benchmark: ${positionals.join(' ')}`);
try {
  await command();
  if (values.json !== undefined) writeFileSync(values.json, `${JSON.stringify(journal.entries, null, 2)}\n`);
  // Exit explicitly, because a hung connection would keep the process alive.
  process.exit(0);
} catch (error) {
  process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n`);
  process.exit(1);
}
