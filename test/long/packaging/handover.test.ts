// When the package's scripts replace a running agent, and when they leave it alone. The tests build on each other.
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type Machine, SHARED } from '../../../lab/machines/machine.ts';
import { LAB_PACKAGE, MachineRoom, machinesMissing } from '../../../lab/machines/machines.ts';
import { repack } from '../../../lab/machines/packages.ts';
import { AGENT_ERRORS } from '../../../src/errors/agent.ts';
import { until } from '../../../src/local/wait.ts';

const FILE = '/etc/kornak/kornak.yml';
const DATA = '/var/lib/postgresql/shop';
/** The name comes from a variable of the unit. */
const CONFIG = `scope: shop
restapi: { listen: '127.0.0.1:8008', connect_address: '127.0.0.1:8008' }
etcd3: { host: '127.0.0.1:2379' }
bootstrap: { dcs: {} }
postgresql:
  listen: '127.0.0.1:5432'
  connect_address: '127.0.0.1:5432'
  data_dir: ${DATA}
  authentication:
    superuser: { username: postgres, password: lab-superuser }
    replication: { username: replicator, password: lab-replicator }
`;

describe.skipIf(machinesMissing())('an upgrade of the package', { timeout: 180_000 }, () => {
  let room: MachineRoom;
  let machine: Machine;

  const agent = () => machine.run('systemctl show -P MainPID kornak');
  const postmaster = () => machine.run(`head -n 1 ${DATA}/postmaster.pid`);
  const processes = () => Promise.all([agent(), postmaster()]);
  const untilPrimary = () => until('it is the primary', () => machine.run('curl -sf 127.0.0.1:8008/primary'), 90_000);

  /** The current programs under another version. */
  async function install(version: string) {
    const edit = `sed -i 's/^Version:.*/Version: ${version}/' DEBIAN/control`;
    await repack(join(room.sharedDir, 'kornak.deb'), join(room.sharedDir, 'other.deb'), '', edit);
    return machine.try(`dpkg -i ${SHARED}/other.deb`);
  }

  beforeAll(async () => {
    room = await MachineRoom.create(['pg1']);
    machine = room.at('pg1');
    await machine.run(`apt-get -qq install ${LAB_PACKAGE}`);
    await install('0.12.0');
    await machine.run(`mkdir -p /etc/kornak /etc/systemd/system/kornak.service.d; cat > ${FILE}`, CONFIG);
    await machine.run(
      'cat > /etc/systemd/system/kornak.service.d/name.conf',
      '[Service]\nEnvironment=PATRONI_NAME=pg1\n',
    );
    await machine.run('systemctl daemon-reload; systemctl start etcd kornak');
    await untilPrimary();
  }, 600_000);
  afterAll(() => room.remove());

  test('is refused while a release before 0.13.0 runs, and accepted once that has stopped', async () => {
    const before = await processes();
    expect(await install('0.14.0')).toMatchObject({ code: 1, stderr: expect.stringContaining('0.13.0 first') });
    expect(await machine.run("dpkg-query -Wf '${Version} ${Status}' kornak")).toBe('0.12.0 install ok installed');
    expect(await processes()).toEqual(before);

    await machine.run('systemctl stop kornak');
    expect(await install('0.13.0')).toMatchObject({ code: 0 });
    await machine.run('systemctl start kornak');
    await untilPrimary();
  });

  test('leaves the old agent running if the new one does not accept its file', async () => {
    const before = await processes();
    await machine.run(`cp ${FILE} /root/valid.yml; iconv -t UTF-32 /root/valid.yml > ${FILE}`);
    const { code, stderr } = await install('0.14.0');
    expect(code).toBe(0);
    expect(stderr).toContain(AGENT_ERRORS.invalidConfig.code);
    expect(stderr).toContain('dpkg-reconfigure kornak');
    expect(await processes()).toEqual(before);
    await untilPrimary();
  });

  test('replaces only the agent when the file has been corrected', async () => {
    const [oldAgent, server] = await processes();
    await machine.run(`cat /root/valid.yml > ${FILE}; dpkg-reconfigure kornak`);
    await until('a new agent runs', async () => !['0', oldAgent].includes(await agent()));
    await untilPrimary();
    expect(await postmaster()).toBe(server);
  });
});
