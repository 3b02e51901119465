// Measures how long each real driver cannot write when one machine loses power with the primary and the client's own proxy.
import { setTimeout as sleep } from 'node:timers/promises';
import { type ClientChoice, DriverLab, VIRTUAL_IP } from '../lab/drivers/driver-lab.ts';
import { driversMissing, installedDrivers } from '../lab/drivers/install.ts';
import { stalled } from '../lab/drivers/writer.ts';
import { installedMissing } from '../lab/installed/cluster.ts';
import { moveEtcdLeader } from '../lab/installed/etcd.ts';
import type { InstalledNode } from '../lab/installed/node.ts';
import { DRIVER_NAMES, DRIVER_TITLES, type DriverName } from '../src/client/connect/choices.ts';
import { DRIVERS } from '../src/client/connect/recipe.ts';
import { PRODUCTS } from '../src/local/cluster/product.ts';
import type { Journal } from './journal.ts';
import { table } from './report/markdown.ts';
import { summarise } from './summary.ts';

const OBSERVED_MS = 25_000;
const SETTLE_MS = 5_000;
const HEADLINE_DRIVER = 'django';

interface DriversOrder {
  readonly runs: number;
  readonly isPooled: boolean;
  /** The nodes are in three subnets, and a local proxy replaces the host lists. */
  readonly isRouted: boolean;
  readonly journal: Journal;
  readonly say: (line: string) => void;
}

interface Subject {
  readonly driver: DriverName;
  readonly route: 'virtual IP' | 'local proxy' | 'host list' | 'host list and sysctl' | 'surviving proxy';
}

interface Result extends Subject {
  /** Infinity if it did not write again while it was observed. */
  readonly outageMs: number;
  readonly acknowledged: number;
  readonly lost: number;
}

const SUBJECTS: readonly Subject[] = DRIVER_NAMES.flatMap((driver) => {
  const { limit } = DRIVERS[driver];
  const routes: Subject['route'][] = ['virtual IP'];
  if (limit !== 'one-host') routes.push('host list');
  if (limit === 'no-send-timeout') routes.push('host list and sysctl');
  if (driver === HEADLINE_DRIVER) routes.push('surviving proxy');
  return routes.map((route) => ({ driver, route }));
});

const ROUTED_SUBJECTS: readonly Subject[] = DRIVER_NAMES.flatMap((driver) => [
  { driver, route: 'virtual IP' },
  { driver, route: 'local proxy' },
]);

export async function measureDrivers(order: DriversOrder): Promise<void> {
  const { runs, isPooled, isRouted, journal, say } = order;
  const missing = installedMissing() ?? driversMissing();
  if (missing !== undefined) throw new Error(`cannot run the drivers: ${missing}`);
  await installedDrivers();
  const lab = await DriverLab.create({ routed: isRouted ? { floating: [VIRTUAL_IP] } : undefined });
  const results: Result[] = [];
  try {
    for (let run = 0; run < runs; run += 1) {
      const node = lab.cluster.at(`pg${(run % lab.cluster.nodes.length) + 1}`);
      say(`run ${run + 1} of ${runs}: ${node.name} loses power`);
      for (const result of await losePower(lab, node, order)) {
        results.push(result);
        journal.add('drivers', PRODUCTS.kornak, { ...result, isPooled, isRouted, node: node.name });
      }
    }
  } finally {
    await lab.remove();
  }
  const lines = isRouted ? localProxyTable(results) : [...headlineTable(results), '', ...driverTable(results)];
  for (const line of ['', ...lines]) say(line);
  if (results.some(({ lost }) => lost > 0)) throw new Error('acknowledged rows were lost');
}

async function losePower(lab: DriverLab, node: InstalledNode, order: DriversOrder): Promise<readonly Result[]> {
  const { isPooled, isRouted } = order;
  const subjects = isRouted ? ROUTED_SUBJECTS : SUBJECTS;
  const { nodes } = lab.cluster;
  await Promise.all(nodes.map((each) => each.boot()));
  const list = await lab.concentrateOn(node);
  // The agent would do this too, but at most every ten minutes.
  const replica = (await lab.cluster.members(node)).find(({ role }) => role === 'replica');
  await moveEtcdLeader(nodes, lab.cluster.at(replica?.name ?? 'replica'));
  const others = nodes.flatMap((each) => (each === node ? [] : ['--host', each.address]));
  const hosts = {
    'virtual IP': [],
    'local proxy': isRouted ? await lab.startLocalProxy(node) : [],
    'host list': list,
    'host list and sysctl': list,
    'surviving proxy': others,
  };
  const choiceOf = ({ driver, route }: Subject): ClientChoice => ({
    driver,
    flags: [...hosts[route], ...(isPooled ? ['--pooled'] : [])],
    hasSysctl: route === 'host list and sysctl',
  });
  const writers = [];
  for (const [index, client] of (await lab.connect(subjects.map(choiceOf))).entries()) {
    const subject = subjects[index] as Subject;
    const proxy = await client.request('SELECT host(inet_client_addr())');
    if ((proxy === node.address) === (subject.route === 'surviving proxy'))
      throw new Error(`${client.name} uses the wrong proxy, ${proxy}`);
    writers.push({ subject, writer: lab.write(client) });
  }
  await sleep(SETTLE_MS);
  const idle = await stalled(writers.map(({ writer }) => writer));
  if (idle.length > 0) throw new Error(`clients did not write before the fault: ${idle.join('; ')}`);
  if ((await lab.cluster.healthy()) !== node) throw new Error('the primary moved before the fault');
  await sleep(Math.random() * 2_000);

  const cutMs = performance.now();
  await node.cut();
  const waitMs = isRouted ? 2 * SETTLE_MS : OBSERVED_MS;
  await sleep(waitMs);
  const writes = await Promise.all(writers.map(({ writer }) => writer.writesWithin(OBSERVED_MS - waitMs + 1_000)));
  lab.stopClients();
  const lost = new Set(await lab.lost(writers.map(({ writer }) => writer)));
  return writers.map(({ subject, writer }, index) => ({
    ...subject,
    outageMs: writes[index] === true ? writer.longestGapMs(cutMs) : Infinity,
    acknowledged: writer.acknowledged.length,
    lost: writer.acknowledged.filter(({ id }) => lost.has(id)).length,
  }));
}

function headlineTable(results: readonly Result[]): readonly string[] {
  const own = results.filter(({ driver }) => driver === HEADLINE_DRIVER);
  return table(
    [`${DRIVER_TITLES[HEADLINE_DRIVER]}, when the primary's machine loses power`, 'Outage'],
    [
      ['Its proxy dies too; virtual IP', outageText(own, 'virtual IP')],
      ['Its proxy dies too; host list', outageText(own, 'host list')],
      ['Its proxy is on another machine', outageText(own, 'surviving proxy')],
    ],
  );
}

function driverTable(results: readonly Result[]): readonly string[] {
  const rows = DRIVER_NAMES.map((driver) => {
    const own = results.filter((result) => result.driver === driver);
    const limits = {
      none: '',
      'one-host': 'Takes one host',
      'no-send-timeout': `No TCP user timeout. With the sysctl: ${outageText(own, 'host list and sysctl')}`,
    };
    return [
      DRIVER_TITLES[driver],
      outageText(own, 'virtual IP'),
      outageText(own, 'host list'),
      lostText(own),
      limits[DRIVERS[driver].limit ?? 'none'],
    ];
  });
  return table(['Driver', 'Outage, virtual IP', 'Outage, host list', 'Lost', 'Limit of the host list'], rows);
}

/** Both routes meet the same faults, so the differences are taken run by run. */
function localProxyTable(results: readonly Result[]): readonly string[] {
  const rows = DRIVER_NAMES.map((driver) => {
    const own = results.filter((result) => result.driver === driver);
    const virtual = own.filter(({ route }) => route === 'virtual IP');
    const differences = own
      .filter(({ route }) => route === 'local proxy')
      .map(({ outageMs }, run) => ((outageMs - (virtual[run]?.outageMs ?? NaN)) / 1000).toFixed(2));
    const outages = [outageText(own, 'virtual IP'), outageText(own, 'local proxy')];
    return [DRIVER_TITLES[driver], ...outages, `${differences.join(', ')} s`, lostText(own)];
  });
  return table(['Driver', 'Outage, virtual IP', 'Outage, local proxy', 'Difference in each run', 'Lost'], rows);
}

function lostText(results: readonly Result[]): string {
  const total = (field: 'lost' | 'acknowledged'): number => results.reduce((sum, result) => sum + result[field], 0);
  return `${total('lost')} of ${total('acknowledged')}`;
}

function outageText(results: readonly Result[], route: Subject['route']): string {
  const { n, min, median, max } = summarise(
    results.filter((each) => each.route === route).map((each) => each.outageMs),
  );
  if (n === 0) return '';
  return min === Infinity ? `${seconds(min)} s` : `${seconds(median)} s (${seconds(min)} to ${seconds(max)})`;
}

function seconds(ms: number): string {
  return ms === Infinity ? `over ${OBSERVED_MS / 1000}` : (ms / 1000).toFixed(1);
}
