// Setup on a rented machine: a busy apt with stale lists, further repositories, and a public address.
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { createReleaseKey, type ReleaseKey } from '../../../lab/debian/signed-repository.ts';
import { type Machine, SHARED } from '../../../lab/machines/machine.ts';
import { machinesMissing } from '../../../lab/machines/machines.ts';
import { LAB_NODE } from '../../../lab/machines/packages.ts';
import { publishPostgresqlRepository } from '../../../lab/machines/postgresql-repository.ts';
import { until } from '../../../src/local/wait.ts';
import { type Client, SetupLab } from '../../support/setup-lab.ts';

const WEB = 'http://203.0.113.5';
const WEB_SERVER = `http.createServer(({ url }, out) =>
  fs.readFile("${SHARED}" + url, (error, data) => out.writeHead(error ? 404 : 200).end(data))).listen(80)`;
const LOCKS = ['/var/lib/apt/lists/lock', '/var/lib/dpkg/lock-frontend', '/var/cache/apt/archives/lock'];
const HOLD_LOCK =
  'import fcntl, signal, sys; f = open(sys.argv[1], "w"); fcntl.lockf(f, fcntl.LOCK_EX); signal.pause()';
const APT_STATE = 'find /etc/apt /var/lib/apt -type f -printf "%p %T@\\n" | sort; ls /var/tmp | grep -c ^tmp || :';
/** systemd-resolved listens there, on all addresses. */
const LLMNR = 5355;

describe.skipIf(machinesMissing())('a rented machine', { timeout: 400_000 }, () => {
  let lab: SetupLab;
  let host: Machine;
  let key: ReleaseKey;
  let client: Client;
  let apt: { postgresql: string; kornak: { url: string; key: string } };

  const setup = (command: string, more: object = {}) =>
    lab.operator.try(
      `cat > cluster.yml; kornakctl setup ${command} cluster.yml`,
      JSON.stringify({
        cluster: 'shop',
        nodes: { pg1: { address: host.address, ssh_host: host.publicAddress } },
        databases: { app: { extensions: { standin: { packages: `postgresql-${lab.room.postgresVersion}-standin` } } } },
        allowed_clients: ['10.0.0.0/24', 'fd00::/64'],
        apt,
        firewall: false,
        ...more,
      }),
    );
  const apply = async (more: object = {}) => {
    const { code, stdout, stderr } = await setup('apply --force', more);
    expect(code, stderr).toBe(0);
    return stdout;
  };
  /** Those of the host's listening ports that accept a connection to `address`. */
  const openPorts = async (address = host.publicAddress) => {
    const ports = await host.run(`ss -Hltn | awk '{sub(".*:", "", $4); print $4}' | sort -u | xargs`);
    const connect = `timeout 2 bash -c ": </dev/tcp/${address}/$port" && echo $port`;
    return (await lab.operator.run(`for port in ${ports}; do ${connect} & done | sort -n`)).split('\n').map(Number);
  };
  const strangerLogin = async (user = 'app', database = 'app') =>
    (
      await lab.operator.try(
        `psql -Xw 'postgresql://${user}:none@${host.publicAddress}:6432/${database}?connect_timeout=5'`,
      )
    ).stderr;

  beforeAll(async () => {
    [lab, key] = await Promise.all([SetupLab.create(1, { cloud: true, bare: ['pg1'] }), createReleaseKey()]);
    host = lab.node(1);
    await lab.operator.run(`systemd-run ${LAB_NODE} -e '${WEB_SERVER}'`);
    const dir = lab.room.sharedDir;
    await key.publish(join(dir, 'kornak'), [join(dir, 'kornak.deb')]);
    await host.run('systemctl start cloud-final');
    // The host's lists are now stale: they have only the postgresql-common with the real key.
    await publishPostgresqlRepository(lab.room, key);
    apt = {
      postgresql: `${WEB}/pgdg`,
      kornak: { url: `${WEB}/kornak`, key: await readFile(join(dir, 'kornak/kornak.asc'), 'utf8') },
    };
  }, 900_000);
  afterAll(() => Promise.all([lab.remove(), key.remove()]));

  it('has booted from its local seed', async () => {
    const { v1 } = JSON.parse(await host.run('cat /run/cloud-init/result.json'));
    expect(v1).toMatchObject({ datasource: expect.stringContaining('NoCloud'), errors: [] });
    expect(await host.run('ip route show default')).toBe('');
    expect(await openPorts()).toEqual([22, LLMNR]);
  });

  it('changes nothing for a missing package, a wrong key or a conflicting source', async () => {
    const before = await host.run(APT_STATE);
    expect((await setup('plan', { apt: { kornak: apt.kornak } })).stderr).toMatch(/KN0825.*standin.*apt\.postgresql/s);
    const otherKey = await lab.operator.run('cat /usr/share/postgresql-common/pgdg/*.asc');
    const wrongKey = await setup('apply --force', { apt: { ...apt, kornak: { ...apt.kornak, key: otherKey } } });
    expect(wrongKey.stderr).toMatch(/KN0869.*signature/);
    await host.run(
      `echo 'deb [signed-by=${SHARED}/kornak/kornak.asc] ${WEB}/kornak stable main' > /etc/apt/sources.list.d/own.list`,
    );
    const conflict = await setup('apply --force');
    await host.run('rm /etc/apt/sources.list.d/own.list');
    expect(conflict.stderr).toMatch(/KN0869.*Signed-By/);
    expect(await host.run(APT_STATE)).toBe(before);
  });

  it("waits for each of apt's locks, and installs from both repositories", async () => {
    for (const [index, lock] of LOCKS.entries())
      await host.run(`systemd-run --unit=hold-${index} python3 -c '${HOLD_LOCK}' ${lock}`);
    const release = async () => {
      for (const [index, lock] of LOCKS.entries()) {
        await until(
          `setup waits for ${lock}`,
          () => host.run(`grep '^Waiting.*${lock}' /var/log/kornak-setup-apt.log`),
          60_000,
        );
        await host.run(`systemctl stop hold-${index}`);
      }
    };
    const [output] = await Promise.all([apply(), release()]);
    client = lab.client(output);
    expect(await client.sql('TABLE standin')).toBe('42');
    expect(await host.run('cat /var/log/kornak-setup-apt.log')).toMatch(/^Get:.* stable\/main \w+ kornak /m);
  });

  it('keeps a stranger from PgBouncer without the firewall, but answers a TCP check', async () => {
    const answers = [await strangerLogin(), await strangerLogin('nobody'), await strangerLogin('app', 'template1')];
    for (const answer of answers) expect(answer).toContain('closed the connection');
    expect(await host.run('journalctl -u kornak-pgbouncer')).not.toMatch(/203\.0\.113\.5|template1/);
    expect(await openPorts()).toContain(6432);
    await host.run('systemctl restart nftables');
    expect(await strangerLogin()).toContain('closed the connection');
  });

  it('restores a filter that was removed, and adds the firewall, without an error for a client', async () => {
    await client.startWriting();
    await host.run('nft flush ruleset');
    expect(await strangerLogin()).toContain('FATAL');
    expect(await apply({ firewall: { public_ports: [] } })).toContain('source filter was not loaded');
    await host.run('nft list table inet kornak_pgbouncer');
    await client.acknowledges();
    expect(await lab.operator.run('rm writing; cat failures')).toBe('');
    expect((await setup('plan', { firewall: { public_ports: [] } })).stdout).toContain('Nothing to change.');
  });

  it('answers the public network only on the ports of SSH, also after they change and after a reboot', async () => {
    expect(await openPorts()).toEqual([22]);
    expect(await openPorts(host.address)).toEqual(expect.arrayContaining([LLMNR, 6432]));
    await host.run(`systemctl restart nftables; printf 'Port 22\\nPort 2222\\n' > /etc/ssh/sshd_config.d/ports.conf`);
    expect(await openPorts()).toEqual([22]);
    await host.run('systemctl restart ssh');
    expect(await openPorts()).toEqual([22, 2222]);
    await host.reboot();
    await until('the pool serves', () => client.sql('SELECT 1'), 90_000);
    expect(await openPorts()).toEqual([22, 2222]);
    await host.run('nft list table inet kornak_pgbouncer');
  });

  it('opens a listed port, admits a new client, and removes the repositories', async () => {
    await apply({ firewall: { public_ports: [LLMNR] }, allowed_clients: ['0.0.0.0/0', '::/0'], apt: {} });
    expect(await openPorts()).toEqual([22, 2222, 5000, 5001, 5002, LLMNR, 6432]);
    expect(await strangerLogin()).toContain('authentication failed');
    expect(await host.run('ls /etc/apt/sources.list.d')).toBe('');
  });
});
