// pg1 is a cluster of Kornak 0.3.0 that keeps running. The operator has this version, and rehearses on pg2.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { LAB_PACKAGE, machinesMissing } from '../../../lab/machines/machines.ts';
import { addressOf, Client, clusterFile, SetupLab } from '../../support/setup-lab.ts';
import { BUILD_TIMEOUT_MS, historyHasRelease } from '../upgrade/released-checkout.ts';
import { archiveNow, asSuperuser, installShop, LOCAL_APPLICATION, PORTS, SHOP } from './application.ts';
import { installRelease, replacePackage } from './install-release.ts';
import { runSection } from './page.ts';

const REHEARSAL = clusterFile(
  [2],
  'backup: {repository: {path: /mnt/backups}, passphrase: {secret: backup-passphrase}}\n',
);
const APPLY = `kornakctl setup apply rehearsal.yml --force --package ${LAB_PACKAGE}`;
const SUBSCRIBE = `CREATE SUBSCRIPTION feed CONNECTION 'host=/nonexistent' PUBLICATION feed WITH (connect = false);
  ALTER SUBSCRIPTION feed ENABLE`;
/** All but the WAL that the original keeps adding. */
const REPOSITORY = `find /mnt/backups -type f ! -path '*/archive/*/00000001*' -printf '%p %T@\\n' | sort`;
/** An older cluster gets these with any cluster file. */
const NEWER_PROTECTIONS = new Set([
  'protection of PostgreSQL from unattended upgrades',
  'warnings about overdue security updates and reboots',
  'checksum passes',
  "the release of dead machines' locks",
  'a shorter timeout for all TCP connections (net.ipv4.tcp_retries2)',
  'logins that wait during a failover',
  "PgBouncer's source filter",
  'cache warming',
]);
const isUnavailable = machinesMissing() !== undefined || !historyHasRelease('0.3.0');

describe.skipIf(isUnavailable)('a cluster and a repository of Kornak 0.3.0', { timeout: 600_000 }, () => {
  let lab: SetupLab;
  let client: Client;
  let target: string;
  let repository: string;
  const errorOf = async (file: string, flags: string): Promise<string> =>
    (await lab.operator.try(`cat > rehearsal.yml; ! ${APPLY} ${flags}`, file)).stderr;

  beforeAll(async () => {
    lab = await SetupLab.create(2, { withKornak: [] });
    await installRelease(lab, '0.3.0', [lab.operator, lab.node(1)]);
    client = await installShop(lab, clusterFile([1], `${SHOP}firewall: {admins: [10.0.0.5]}`));
    await lab.operator.run(`dpkg -i ${LAB_PACKAGE}; echo wrong > shop.secrets/wrong; cp -r {shop,blog}.secrets`);
    await lab.node(1).run('kornakctl edit-config --force --pg work_mem=77MB; kornakctl backup create');
    await asSuperuser(lab, 1, SUBSCRIBE);
    target = await client.sql('SELECT clock_timestamp() FROM pg_sleep(1)');
    await client.sql('CREATE TABLE later ()');
    await asSuperuser(lab, 1, 'ALTER SUBSCRIPTION feed DISABLE');
    await archiveNow(lab, 1);
    repository = await lab.operator.run(REPOSITORY);
  }, BUILD_TIMEOUT_MS);
  afterAll(() => lab.remove());

  it.each([
    ['a wrong passphrase', REHEARSAL.replace('secret: backup-passphrase', 'secret: wrong'), '', 'KN0122'],
    ['an empty repository', REHEARSAL.replace('/mnt/backups', '/media'), '', 'KN2712'],
    ["another cluster's repository", REHEARSAL.replace('shop', 'blog'), '', 'KN2713'],
    ['a time before the first backup', REHEARSAL, '--to-time "2020-01-01 00:00"', 'KN0211'],
    ['the archive of a running original', REHEARSAL, '--take-over-archive', 'KN2717'],
    ["the original's machine", clusterFile([1], SHOP), '', 'KN2711'],
  ])('refuses %s', async (_, file, flags, code) => {
    expect(await errorOf(file, `--from-backup ${flags}`)).toContain(code);
    await lab.node(2).run('test ! -e /etc/kornak/setup.json');
  });

  it('refuses the archive of an original that runs, but allows no login', async () => {
    await lab.node(1).run('systemctl stop ssh');
    const error = await errorOf(REHEARSAL, '--from-backup --take-over-archive');
    await lab.node(1).run('systemctl start ssh');
    expect(error).toContain('KN2721');
  });

  it('accepts only the same command after a power cut during the restore', async () => {
    await lab.operator.run(
      `cat > rehearsal.yml; ${APPLY} --from-backup --to-time '${target}' >progress 2>&1 & echo $! > pid
      until grep -q '] pg2: enable and start kornak.service' progress; do kill -0 $! || { cat progress >&2; exit 1; }; sleep 0.2; done`,
      REHEARSAL,
    );
    await lab
      .node(2)
      .run(`timeout 60 sh -c 'until ls -d /var/lib/postgresql/*/shop.restore-*/base; do sleep 0.05; done' 2>/dev/null`);
    await lab.node(2).cut();
    await lab.operator.try('kill -KILL $(cat pid)');
    await lab.node(2).boot();
    expect(await errorOf(REHEARSAL, '')).toContain('KN2715');
    expect((await lab.operator.try('kornakctl setup recover rehearsal.yml --force')).stderr).toContain('KN2715');
    expect(await errorOf(REHEARSAL, '--from-backup --take-over-archive')).toContain('KN2716');
  });

  it('rehearses to a time, with the settings and without subscriptions', async () => {
    await runSection(lab.room, 'Rehearse it', { '10 minutes ago': target, '--force': '--force 2>&1 | tee progress' });
    const copy = new Client(lab.operator, client.url.replace(addressOf(1), addressOf(2)), '/etc/shop/shop.password');
    const state = "SELECT count(*) > 0, to_regclass('later'), current_setting('work_mem') FROM counted";
    for (const port of PORTS) expect(await copy.onPort(port).sql(state)).toBe('t||77MB');
    expect(await asSuperuser(lab, 2, 'SELECT subenabled FROM pg_subscription; SHOW archive_mode')).toBe('f\noff');
    expect(await asSuperuser(lab, 2, "SELECT count(*) FROM pg_database WHERE datname = 'app'")).toBe('0');
  });

  it('leaves the repository alone, also afterwards', async () => {
    expect(await lab.operator.run('kornakctl setup plan rehearsal.yml')).toContain('Nothing to change.');
    expect((await lab.node(2).try('kornakctl backup create')).code).not.toBe(0);
    expect(await lab.operator.run(REPOSITORY)).toBe(repository);
  });

  it("reconstructs the original's file, and takes it over", async () => {
    await lab.node(2).cut();
    await replacePackage(lab.node(1));
    await client.acknowledges();
    await lab.operator.run('mv cluster.yml original.yml; rm -r shop.secrets');
    const output = await runSection(lab.room, 'The cluster file and the secrets are lost', LOCAL_APPLICATION);
    expect(output).not.toContain('Removes:');
    const added = [...output.matchAll(/Adds: (.*)\./g)].flatMap(([, names = '']) => names.split(', '));
    expect(added.filter((name) => !NEWER_PROTECTIONS.has(name))).toEqual([]);
    const changes = await lab.operator.run('cp /media/safe/* shop.secrets; kornakctl setup plan original.yml');
    // The two files have different names for the passphrase, and the history records each name.
    expect(changes.match(/(change|create|delete) \/.*/g)?.toSorted()).toEqual([
      'change /etc/kornak/applied-by.json',
      'change /etc/kornak/applied-cluster.yml',
      'change /etc/kornak/secrets-history.json',
    ]);
    await client.acknowledges();
    expect(await client.lost()).toEqual([]);
  });
});
