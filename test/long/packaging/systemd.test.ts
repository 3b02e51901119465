// The real package on one machine, with a hand-written configuration. The tests build on each other.
import { basename } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type Machine, SHARED } from '../../../lab/machines/machine.ts';
import { MachineRoom, machinesMissing } from '../../../lab/machines/machines.ts';
import { repack } from '../../../lab/machines/packages.ts';
import { ownVersion } from '../../../src/client/own-version.ts';
import { until } from '../../../src/local/wait.ts';
import { buildPackage, hasPrograms } from './build-package.ts';
import { packageFileCases } from './debian-package.ts';

const DATA = '/var/lib/postgresql/shop';
const CONFIG = `scope: shop
name: pg1
kornak: { misspelled_to_cause_a_warning: true }
restapi: { listen: '127.0.0.1:8008', connect_address: '127.0.0.1:8008' }
etcd3: { host: '127.0.0.1:2379' }
bootstrap:
  dcs: { kornak: { leader_ttl: 10 } }
postgresql:
  listen: '127.0.0.1:5432'
  connect_address: '127.0.0.1:5432'
  data_dir: ${DATA}
  authentication:
    superuser: { username: postgres, password: lab-superuser }
    replication: { username: replicator, password: lab-replicator }
  parameters:
    unix_socket_directories: /var/run/postgresql
`;

describe.skipIf(machinesMissing() ?? !hasPrograms('lintian', 'micromamba'))('the package under systemd', () => {
  let room: MachineRoom;
  let machine: Machine;
  let packageFile: string;

  const show = (property: string, unit = 'kornak') => machine.run(`systemctl show -P ${property} ${unit}`);
  const sql = (text: string) => machine.run('cd /; runuser -u postgres -- psql -XAtq -v ON_ERROR_STOP=1', text);
  const postmaster = () => machine.run(`head -n 1 ${DATA}/postmaster.pid`);
  const untilPrimary = () => until('it is the primary', () => machine.run('curl -sf 127.0.0.1:8008/primary'), 90_000);

  async function expectOnlyAgentReplaced(script: string): Promise<void> {
    const agent = await show('MainPID');
    const server = await postmaster();
    await machine.run(script);
    await until('a new agent runs', async () => !['0', agent].includes(await show('MainPID')));
    await untilPrimary();
    expect(await postmaster()).toBe(server);
  }

  beforeAll(async () => {
    room = await MachineRoom.create(['pg1']);
    machine = room.at('pg1');
    packageFile = await buildPackage(room.sharedDir, ownVersion());
    await machine.run(`apt-get -qq install ${SHARED}/${basename(packageFile)}`);
    await machine.run('mkdir /etc/kornak; cat > /etc/kornak/kornak.yml; systemctl enable --now etcd kornak', CONFIG);
    await untilPrimary();
    await sql('CREATE TABLE kept AS SELECT 42');
  }, 1_800_000);
  afterAll(() => room.remove());

  test('runs without a Node.js on the host, and reports its state', async () => {
    expect(await machine.try('command -v node')).toMatchObject({ code: 1 });
    await expect
      .poll(() => show('StatusText'), { timeout: 30_000 })
      .toBe('primary in shop, running, timeline 1, holds the leader lock');
  });

  // A container may be unable to lower a score, so hardware/watchdog checks the processes' scores in its guest.
  test('asks systemd to protect the agent from the out-of-memory killer', async () => {
    expect(await show('OOMScoreAdjust')).toBe('-900');
  });

  test('gives the agent CPU priority, but not PostgreSQL', async () => {
    expect(await machine.run(`ps -o nice= -p ${await show('MainPID')}`)).toBe('-10');
    expect(await machine.run('ps -o nice= -C postgres | sort -u')).toBe('0');
  });

  test('logs with the priorities of the journal', async () => {
    const warnings = await machine.run('journalctl --quiet --identifier=kornak --priority=warning');
    expect(warnings).toContain('WARNING');
    expect(warnings).not.toContain('INFO');
  });

  test("answers to Patroni's names", async () => {
    expect(await show('Id', 'patroni')).toBe('kornak.service');
    expect(await machine.run('patronictl list')).toContain('Leader');
    await machine.run("echo '    work_mem: 7MB' >> /etc/kornak/kornak.yml; systemctl reload patroni");
    await until('the setting is applied', async () => (await sql('SHOW work_mem')) === '7MB', 60_000);
  });

  test('keeps PostgreSQL running when the agent is killed', async () => {
    await expectOnlyAgentReplaced(`kill -9 ${await show('MainPID')}`);
    expect(await show('NRestarts')).toBe('1');
  });

  test('keeps PostgreSQL running during an upgrade', async () => {
    await repack(packageFile, `${room.sharedDir}/newer.deb`, '+1', '');
    await expectOnlyAgentReplaced(`dpkg -i ${SHARED}/newer.deb`);
    expect(await machine.run(`readlink /proc/${await show('MainPID')}/exe`)).not.toContain('deleted');
  });

  test('starts after a reboot, and reads the journal once postgres may', async () => {
    await machine.run('usermod --append --groups systemd-journal postgres');
    await machine.reboot();
    await untilPrimary();
    expect(await sql('TABLE kept')).toBe('42');
    expect(await machine.run('kornakctl logs --source agent')).toContain('misspelled_to_cause_a_warning');
  });

  test('starts after a power cut', async () => {
    await machine.cut();
    await machine.boot();
    await untilPrimary();
    expect(await sql('TABLE kept')).toBe('42');
  });

  test('stops PostgreSQL at a purge, and keeps the data and the configuration', async () => {
    await machine.run('dpkg --purge kornak');
    expect(await machine.run(`/usr/lib/postgresql/*/bin/pg_controldata ${DATA}`)).toMatch(/state: +shut down$/m);
    expect(await machine.run('ls /etc/kornak')).toBe('kornak.yml');
    expect(await machine.run('find /usr/bin /lib/systemd/system -name "patroni*"')).toBe('');
  });

  describe('the package file', () => packageFileCases(() => ({ room, packageFile })));
});
