// The maintenance window and `setup update --all`, on one cluster under load. The tests build on each other.
import { cp, readFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { cached, downloadScript } from '../../../lab/debian/cache.ts';
import { createReleaseKey } from '../../../lab/debian/signed-repository.ts';
import { imageOf } from '../../../lab/machines/images.ts';
import { SHARED } from '../../../lab/machines/machine.ts';
import { machinesMissing } from '../../../lab/machines/machines.ts';
import type { OperationRecord } from '../../../src/core/operations/record.ts';
import { WINDOW_PATHS, type WindowState } from '../../../src/features/health/facts/window.ts';
import { until } from '../../../src/local/wait.ts';
import { ReconnectingClient } from '../../support/reconnecting-client.ts';
import { type Client, clusterFile, installCluster, type SetupLab } from '../../support/setup-lab.ts';

const NODES = [1, 2, 3];
const ADDRESS = '10.0.0.100';
const PAGES = '/var/log/kornak/pages';
const FILE = clusterFile(
  NODES,
  `proxy: {virtual_ip: ${ADDRESS}}\nfirewall: true\nalerts: {delay: 15s, channels: [{command: /usr/bin/tee -a ${PAGES}}]}\n`,
);
/** The first window updates Kornak on the nodes, but not on the operator's machine. */
const APPLY_FLAGS = '--force --allow-older-kornakctl';
const REAL = 'postgresql-15 postgresql-client-15 libpq5 libc6 libc-bin';
const FETCH_UPDATES = `${downloadScript('libpq5', '$base', '$servers/var/lib/dpkg/status')}
security=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian-Security' 'Identifier: Packages' | sed -n 1p)
echo "deb [signed-by=$base/usr/share/keyrings/debian-archive-keyring.gpg] $security $codename-security main" >> sources.list
apt-get -qq -c apt.conf update; apt-get -qq -c apt.conf download ${REAL}
for file in *.deb; do mv "$file" "result/$(dpkg-deb --field "$file" Package).deb"; done`;

interface Page {
  readonly alert: string;
  readonly status: string;
  readonly summary: string;
  readonly started_at: string;
}

describe.skipIf(machinesMissing())('a maintenance window', { timeout: 600_000 }, () => {
  let lab: SetupLab;
  let client: Client;
  let load: ReconnectingClient;
  let file = FILE;
  let startMs = Date.now() - 600_000;

  const onAll = (script: string) =>
    Promise.all(NODES.map(async (node) => (await lab.node(node).try(script)).stdout.trim()));
  const versions = (name: string) => onAll(`dpkg-query -W -f '\${Version}' ${name}`);
  const boots = () => NODES.map((node) => lab.node(node).boots);
  const slowly = <Value>(what: string, find: () => Promise<Value>) =>
    until(what, () => sleep(1_000).then(find), 500_000);
  const states = async () =>
    (await onAll(`cat ${WINDOW_PATHS.state}`)).map((text) => {
      const state = text === '' ? undefined : (JSON.parse(text) as WindowState);
      return state?.report.round.slice(0, 16) === new Date(startMs).toISOString().slice(0, 16) ? state : undefined;
    });
  const pages = async () =>
    (await onAll(`cat ${PAGES}`))
      .flatMap((text) => text.split('\n').filter(Boolean))
      .map((line) => JSON.parse(line) as Page);
  const page = (name: string) =>
    slowly(`${name} is sent`, async () =>
      (await pages()).find(({ alert, status }) => alert === name && status === 'firing'),
    );
  const closed = (count = 3) =>
    slowly('the round is over', async () => (await states()).filter((each) => each?.isClosed).length === count);
  const nodeIn = (phase: string) =>
    slowly(`a turn is ${phase}`, async () => {
      const all = await states();
      return NODES.find((node) => all[node - 1]?.turn?.phase === phase);
    });

  async function turns(node: number): Promise<readonly OperationRecord[]> {
    const records = JSON.parse(await lab.node(node).run('kornakctl operations --json')) as readonly OperationRecord[];
    return records.filter(({ kind }) => kind === 'host update');
  }

  /** Each call makes a window that has just opened. */
  async function openWindow(more = ''): Promise<string> {
    startMs += 60_000;
    await onAll(`rm -f ${PAGES}`);
    return lab.apply(
      `${file}updates: {window: daily ${new Date(startMs).toISOString().slice(11, 16)}${more}}`,
      APPLY_FLAGS,
    );
  }

  /** Debian's security updates, or repacked ones if a point release has just absorbed them, and a signed Kornak. */
  async function publishUpdates(dir: string): Promise<void> {
    const { room } = lab;
    await cp(dir, join(room.sharedDir, 'packages'), { recursive: true });
    await room.publishNewer('ssl-cert');
    for (const name of ['postgresql-15', 'libc6'])
      if ((await versions(name))[0] === (await lab.operator.run(`dpkg-deb -f ${SHARED}/packages/${name}.deb Version`)))
        await room.publishNewer(name);
    const key = await createReleaseKey();
    const repository = join(room.sharedDir, 'kornak');
    try {
      await key.publish(repository, [join(room.sharedDir, basename(await room.buildKornak('9.0.0')))]);
    } finally {
      await key.remove();
    }
    file += `apt: {kornak: {url: "file:${SHARED}/kornak", key: ${JSON.stringify(await readFile(`${repository}/kornak.asc`, 'utf8'))}}}\n`;
  }

  beforeAll(async () => {
    const { base, servers } = await imageOf(12);
    const updates = await cached('security-updates', FETCH_UPDATES, { codename: 'bookworm', base, servers });
    ({ lab, client } = await installCluster(FILE, 3, { debian: 12 }));
    await publishUpdates(updates);
    load = new ReconnectingClient(lab.operator, (text) => client.sql(text));
    await load.start(ADDRESS);
  }, 900_000);
  afterAll(() => lab.remove());

  it('starts nothing while a member is down', async () => {
    const replica = ((await lab.leader(1)) % 3) + 1;
    const down = lab.node(replica);
    // Apply would start a stopped member, so this one joins the window only after it has stopped.
    await down.run(`mkdir /run/systemd/system/kornak-update.service.d
      printf '[Unit]\\nConditionPathExists=/run/join\\n' > /run/systemd/system/kornak-update.service.d/late.conf
      echo 'Unattended-Upgrade::Automatic-Reboot "true";' > /etc/apt/apt.conf.d/51reboot; ln -s true /usr/bin/unattended-upgrade`);
    expect(await openWindow()).toMatch(new RegExp(`pg${replica}.*Automatic-Reboot`));
    await down.run('systemctl stop kornak; touch /run/join; systemctl start kornak-update');
    await slowly('a node refuses', async () =>
      (await states()).some((each) => each?.report.reason?.includes(`pg${replica} is `)),
    );
    const records = await turns(1);
    await down.run('systemctl start kornak');
    expect(records).toEqual([]);
  });

  it('installs PostgreSQL, the C library and Kornak, reboots every node, and sends one message', async () => {
    const names = ['postgresql-15', 'libc6', 'kornak'];
    const before = await Promise.all(names.map(versions));
    const automatic = await onAll('apt-mark showauto');
    const primary = await lab.leader(1);
    await load.check();
    const beganMs = Date.now();
    await onAll(`rm -f ${PAGES}`);
    await closed();
    const { lost, summary } = await load.check();
    const message = await page('updates_installed');
    console.log(`${summary}\n${message.summary}\n${await lab.node(1).run('kornakctl setup window')}`);
    expect(lost).toEqual([]);
    expect(boots()).toEqual([2, 2, 2]);
    for (const [index, name] of names.entries()) {
      const [version, ...others] = await versions(name);
      expect(others).toEqual([version, version]);
      expect(before[index]).not.toContain(version);
      expect(message.summary).toContain(`${name} ${version}`);
    }
    expect(message.summary).toMatch(/waited at most \d/);
    expect((await turns(1))[0]).toMatchObject({ detail: `pg${primary}`, state: 'succeeded' });
    expect(await client.sql("DO 'BEGIN END'; SELECT substr(pg_walfile_name(pg_current_wal_lsn()), 8, 1)")).toBe('2');
    expect(await onAll('apt-mark showauto')).toEqual(automatic);
    // The member that the previous test stopped may rightly be reported, and that message can arrive late.
    const isEarlier = ({ alert, started_at: at }: Page) => alert === 'member_down' && Date.parse(at) < beganMs;
    expect((await pages()).filter((each) => each.status === 'firing' && !isEarlier(each))).toEqual([message]);
  });

  it('stops at a broken package on the first node, and pages', async () => {
    await client.sql('CREATE UNLOGGED TABLE carts AS SELECT 1 AS id');
    const edit = `printf '#!/bin/sh\\nexit 1\\n' > DEBIAN/postinst; chmod 755 DEBIAN/postinst`;
    const broken = await lab.room.publishNewer('libxml2', { edit });
    await openWindow();
    const failed = await nodeIn('failed');
    expect((await page('update_stopped')).summary).toContain(`pg${failed}`);
    expect((await versions('libxml2')).filter((version) => version === broken)).toHaveLength(1);
    expect((await lab.node((failed % 3) + 1).try('kornakctl setup window --resume')).stderr).toContain('KN2954');
  });

  it('resumes with a repaired package and a newer Kornak, and skips a primary with unlogged rows', async () => {
    await lab.operator.run(`mv ${await lab.room.buildKornak('9.0.1')} ${SHARED}/packages`);
    const primary = await lab.leader(1);
    const repaired = await lab.room.publishNewer('libxml2', { suffix: '+lab2' });
    await lab.node(await nodeIn('failed')).run('kornakctl operations resume --force');
    await closed();
    expect((await versions('libxml2')).map((version) => version === repaired)).toEqual(
      NODES.map((node) => node !== primary),
    );
    expect((await page('window_skipped')).summary).toContain('carts');
    expect([await client.sql('TABLE carts'), boots()]).toEqual(['1', [2, 2, 2]]);
  });

  it('leaves that node to "setup update --all"', async () => {
    const output = await lab.operator.run('kornakctl setup update cluster.yml --all --force');
    expect(output.match(/Update pg\d/g)).toHaveLength(1);
    expect(await lab.operator.run('kornakctl setup update cluster.yml --all --dry-run')).toBe('Nothing to update.');
    expect([new Set(await versions('libxml2')).size, boots()]).toEqual([1, [2, 2, 2]]);
  });

  it('pages for a node that never boots, and starts no other, even after a release', async () => {
    await onAll('touch /run/reboot-required');
    await openWindow(', reboot_timeout: 30s');
    const lost = await nodeIn('rebooting');
    const other = (lost % 3) + 1;
    await until(
      'it shuts down',
      async () => (await lab.node(lost).try('systemctl is-system-running')).stdout.includes('stopping'),
      60_000,
    );
    await lab.node(lost).cut();
    expect((await page('update_stopped')).summary).toContain(`pg${lost} has not come back`);
    const [turn] = await turns(other);
    await lab.node(other).run(`kornakctl operations cancel ${turn?.id} --abandon --force`);
    await closed(2);
    expect([(await turns(other))[0]?.id, boots(), (await load.check()).lost]).toEqual([turn?.id, [2, 2, 2], []]);
    await lab.node(lost).boot();
    await closed();
  });

  it('is turned off again', async () => {
    await lab.apply(file, APPLY_FLAGS);
    expect(
      await onAll('systemctl list-units --no-legend kornak-update.timer; find /etc -name "kornak-update*"'),
    ).toEqual(['', '', '']);
  });
});
