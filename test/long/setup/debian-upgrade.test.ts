// Runs docs/operate/debian-upgrade.md on a cluster that release 0.13.0 installed, under writes. Each test builds on the previous one.
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { nextReleaseRepository } from '../../../lab/debian/next-release.ts';
import { REPOSITORY } from '../../../lab/machines/machine.ts';
import { LAB_PACKAGE, machinesMissing } from '../../../lab/machines/machines.ts';
import { until } from '../../../src/local/wait.ts';
import { type Client, clusterFile, SetupLab } from '../../support/setup-lab.ts';
import { installRelease } from '../disasters/install-release.ts';
import { runSection, runStep, sectionSteps } from '../disasters/page.ts';
import { BUILD_TIMEOUT_MS, historyHasRelease } from '../upgrade/released-checkout.ts';

const PAGE = 'docs/operate/debian-upgrade.md';
const NODES = [1, 2, 3];
/** The Thai locale sorts these differently on Debian 12 and 13. */
const INSERT_KEYS = `INSERT INTO names SELECT chr(code) || n, chr(code) || n
  FROM unnest('{45,97,122,228,1078,3585,3631,3648}'::int[]) code, generate_series(1, 250) n ON CONFLICT (name) DO NOTHING`;
const CHECK_INDEXES = `SELECT bt_index_check(indexrelid, true) FROM pg_index WHERE indrelid = 'names'::regclass`;
const STOP = 'systemctl stop kornak';
const STOPPED_BY_APT = 'because it may sort text differently';
const isSkipped = machinesMissing() ?? !historyHasRelease('0.13.0');

describe.skipIf(isSkipped)('from Debian 12 to 13', { timeout: 900_000 }, () => {
  let lab: SetupLab;
  let client: Client;
  /** In the order of their upgrades. The last one starts as the primary. */
  let first = 3;
  let second = 2;
  let last = 1;
  let beforeRebuild: string;
  let isInserting = false;
  let inserting: Promise<void> | undefined;

  const onNodes = (script: string) => Promise.all(NODES.map((node) => lab.node(node).run(script)));
  const sql = (node: number, text: string) =>
    lab.node(node).run('cd /; runuser -u postgres -- psql -XAtq -v ON_ERROR_STOP=1 -p 5432 app', text);
  const doctor = async (): Promise<string> => (await lab.node(first).try('kornakctl doctor')).stdout;
  const doctorSays = (text: string) =>
    until(`doctor says "${text}"`, async () => (await doctor()).includes(text), 90_000);
  const hostNames = (host: number) => ({ pg1: `pg${last}`, pg2: `pg${second}`, pg3: `pg${host}` });
  const follow = (heading: string, host = first) => runSection(lab.room, heading, hostNames(host), PAGE);

  async function upgradeHost(node: number, forgotten = ''): Promise<string> {
    let output = '';
    for (const step of sectionSteps('2. Upgrade a host', hostNames(node), PAGE))
      if (step.command === 'systemctl reboot') await lab.node(node).reboot();
      else if (step.command !== forgotten) output += await runStep(lab.room, step);
    await client.acknowledges();
    return output;
  }

  async function insertDuplicates(): Promise<void> {
    for (;;) {
      if (!isInserting) return;
      await client.sql(`BEGIN READ WRITE; ${INSERT_KEYS}; COMMIT; SELECT pg_sleep(0.1)`).catch(() => 'rejected');
    }
  }

  async function expectIntact(nodes: readonly number[]): Promise<void> {
    await client.acknowledges();
    await client.sql(INSERT_KEYS);
    for (const node of nodes) expect(await sql(node, `${CHECK_INDEXES}; SELECT count(*) FROM names`)).toBe('2000');
  }

  beforeAll(async () => {
    const next = await nextReleaseRepository();
    lab = await SetupLab.create(NODES.length, { debian: 12, withKornak: [], readOnly: [next] });
    await onNodes(`ln -s ${REPOSITORY} /srv/bookworm; ln -s ${next} /srv/trixie
      sed -i 's|${REPOSITORY}|/srv/bookworm|' /etc/apt/sources.list; apt-get -qq update
      dpkg --remove postgresql; echo 'th_TH.UTF-8 UTF-8' > /etc/locale.gen; locale-gen`);
    await installRelease(lab, '0.13.0');
    client = lab.client(
      await lab.apply(clusterFile(NODES, 'backup: {repository: {path: /mnt/backups}, retention: {full: 9}}\n')),
    );
    await client.startWriting();
    await lab.operator.run(`dpkg -i ${LAB_PACKAGE}`);
  }, BUILD_TIMEOUT_MS + 900_000);
  afterAll(async () => {
    isInserting = false;
    await lab.remove();
  });

  test('the cluster gets this version of Kornak', async () => {
    await follow('1. Prepare');
    const members = await lab.members(1);
    const byRole = members.toSorted((a, b) => Number(b.Role === 'Replica') - Number(a.Role === 'Replica'));
    last = await lab.leader(1);
    [first = 0, second = 0] = byRole.map(({ Member }) => Number(Member.slice(-1))).filter((node) => node !== last);
  });

  test('with C.UTF-8, an upgraded replica works as before, and doctor names the next host', async () => {
    expect(await upgradeHost(first, STOP)).not.toContain(STOPPED_BY_APT);
    await doctorSays(`Upgrade pg${second} next`);
    expect(await doctor()).not.toMatch(/setup update|serves no reads/);
    expect(await lab.node(first).run('journalctl --unit kornak')).not.toContain('KN8234');
    await lab.node(last).run('kornakctl backup create --type diff');
  });

  test('with another sort order, the upgraded replicas serve no reads', async () => {
    await sql(last, `CREATE EXTENSION amcheck; CREATE COLLATION public.thai (locale = 'th_TH.UTF-8')`);
    await client.sql(`CREATE TABLE names (name text COLLATE thai PRIMARY KEY, icu text COLLATE "en-x-icu");
      CREATE INDEX ON names (icu); ${INSERT_KEYS}`);
    await doctorSays(`pg${first} serves no reads`);
    const record = () => lab.node(second).run('cat /var/lib/postgresql/15/shop.kornak/collations.json');
    await until('the other replica has noticed', async () => (await record()).includes('["c"'), 45_000);
    expect(await upgradeHost(second, STOP)).toContain(STOPPED_BY_APT);
    await expect(sql(second, CHECK_INDEXES)).rejects.toThrow('invariant violated');
    await doctorSays('Applications are rejected until');
    expect(await client.onPort(5001).sql('SELECT pg_is_in_recovery()')).toBe('f');
  });

  test('the switchover rebuilds the indexes, and no duplicate gets in', async () => {
    beforeRebuild = new Date().toISOString();
    isInserting = true;
    inserting = insertDuplicates();
    await follow('3. Switch over');
    isInserting = false;
    await inserting;
    await expectIntact([second, first]);
    expect(await doctor()).toContain(`pg${last} serves no reads`);
  });

  test('the last host follows, and a backup passes its drill', async () => {
    await upgradeHost(last);
    await follow('4. Check the backups');
    expect(await doctor()).not.toMatch(/different (releases|versions)|serves no reads/);
  });

  test('PostgreSQL 17 has every commit', async () => {
    for (const node of NODES) await follow('5. Install PostgreSQL 17', node);
    await follow('6. Upgrade PostgreSQL');
    await expectIntact(NODES);
    expect(await client.lost()).toEqual([]);
    for (const node of NODES) expect(await sql(node, 'SHOW server_version')).toMatch(/^17\..*deb13/);
  });

  test('a backup from Debian 12 restores, and its indexes are rebuilt again', async () => {
    const isIdle = async () => !(await lab.node(second).run('kornakctl operations --json')).includes('"running"');
    await until('the backup after the upgrade has finished', isIdle, 180_000);
    await lab.node(second).run('kornakctl backup drill');
    await lab.node(second).run(`kornakctl restore --to-time ${beforeRebuild} --force`);
    await client.acknowledges();
    expect(await client.sql('SELECT count(*) FROM names')).toBe('2000');
    await expectIntact([await lab.leader(1)]);
  });
});
