// A colleague leaves with a copy of the secrets directory. The tests build on each other.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { machinesMissing } from '../../../lab/machines/machines.ts';
import { until } from '../../../src/local/wait.ts';
import { addressOf, type Client, clusterFile, SetupLab } from '../../support/setup-lab.ts';

const NODES = [1, 2, 3];
const FILE = clusterFile(
  NODES,
  `backup: {repository: {path: /mnt/backups}, passphrase: {secret: passphrase}}
firewall: {admins: [10.0.0.5]}
dashboard: {users: {admin: {role: operator, password: {secret: admin.hash}}}}`,
);
const CTL = 'kornakctl -c cluster.yml';
const REPLACE = 'kornakctl setup replace-secrets cluster.yml --force';
const PRIMARY = 'SELECT inet_server_addr(), pg_postmaster_start_time()';
const LIBPQ = `export PGDATABASE=app PGSSLMODE=verify-full PGSSLROOTCERT=client.crt
  PATH=$(echo /usr/lib/postgresql/*/bin):$PATH`;
/** A user whose password stays. On each host, it has a lasting session on both ports, and logs in to PgBouncer five times a second. */
const LOAD = `${LIBPQ}; export PGUSER=web PGPASSWORD=unchanged; touch loading; insert='INSERT INTO load DEFAULT VALUES;'
  repeat() { while [ -e loading ]; do printf '%s\\n' "$@"; sleep 0.2; done; }
  (for host in ${NODES.map(addressOf).join(' ')}; do
    for port in 5000 6432; do repeat "$insert" | psql -X -h $host -p $port & done
    repeat '\\connect' "$insert" | psql -X -h $host -p 6432 &
  done; wait; touch ended) </dev/null >>commits 2>>errors &`;
const ROLES = {
  superuser: 'postgres',
  replication: 'replicator',
  rewind: 'rewinder',
  pgbouncer: 'kornak_pgbouncer',
  'users/app': 'app',
};

describe.skipIf(machinesMissing())('replacing every secret under load', { timeout: 400_000 }, () => {
  let lab: SetupLab;
  let client: Client;
  let primary: string;
  let target: string;

  /** Whether `command` succeeds with the current directory in $dir, and with the colleague's. */
  const worksWith = (command: string): Promise<boolean[]> =>
    Promise.all(
      ['shop.secrets', 'colleague/shop.secrets'].map(
        async (dir) => (await lab.operator.try(`${LIBPQ}; dir=${dir}; ${command}`)).code === 0,
      ),
    );
  const logIn = (name: keyof typeof ROLES, node: number, port: number): Promise<boolean[]> =>
    worksWith(
      `PGPASSWORD=$(cat $dir/${name}.password) psql -Xw -h ${addressOf(node)} -p ${port} -U ${ROLES[name]} -d postgres -c 'SELECT 1'`,
    );

  beforeAll(async () => {
    lab = await SetupLab.create(3);
    await lab.operator.run(`install -d -o postgres /mnt/backups; mkdir shop.secrets; cd shop.secrets
      echo 'of the backups' >passphrase; echo 'of the dashboard' | tee admin.password | kornakctl hash-password >admin.hash`);
    client = lab.client(await lab.apply(FILE)).onPort(5000);
  }, 600_000);
  afterAll(() => lab.remove());

  it('starts with a backup and a busy application', async () => {
    await client.sql('CREATE TABLE IF NOT EXISTS load ()');
    await lab.operator.run(`echo unchanged >web; ${CTL} user create web --database app --password-file web --force`);
    await until('a backup is taken', () => lab.node(1).run('kornakctl backup create'), 90_000);
    primary = await client.sql(PRIMARY);
    target = await client.sql('SELECT clock_timestamp() FROM pg_sleep(1)');
    await lab.operator.run(
      `mkdir colleague; cp -r cluster.yml shop.secrets colleague; cp shop.secrets/ca.crt client.crt; ${LOAD}`,
    );
  });

  it('refuses to apply an edited password, and keeps the edit', async () => {
    await lab.operator.run(`echo 'my own: "пароль"' >shop.secrets/restapi.password`);
    expect((await lab.tryApply(FILE)).stderr).toMatch(/KN2750: .*restapi\.password/);
    await lab.operator.run('mv shop.secrets/restapi.password{,.next}');
  });

  it('leaves members that understand each other if it is killed while they send different passwords', async () => {
    await lab.operator.run(`: >progress; ${REPLACE} >progress 2>&1 &
      until [ "$(grep -c '/[0-9]*] pg1: reload' progress)" = 2 ]; do kill -0 $! || { cat progress >&2; exit 1; }; sleep 0.1; done
      kill -KILL $!`);
    const sent = await Promise.all(NODES.map((node) => lab.node(node).run('cat /etc/kornak/secrets/restapi.password')));
    expect(new Set(sent).size).toBe(2);
    for (const node of NODES) expect(await worksWith(callApi(node))).toEqual([true, true]);
    expect((await lab.operator.try(`${REPLACE} --finish`)).stderr).toContain('KN2752');
  });

  it('continues, and changes nothing yet for the applications', async () => {
    expect(await lab.operator.run(REPLACE)).toMatch(/cannot replace:\n {2}passphrase: [^]*--finish$/);
    expect(await lab.operator.run('cat shop.secrets/restapi.password')).toBe('my own: "пароль"');
    expect(await logIn('users/app', 1, 6432)).toEqual([true, true]);
  });

  it('finishes with no failed login or commit, and the same primary', async () => {
    await lab.operator.run(`cp shop.secrets/ca.crt both.crt; mv both.crt client.crt; ${REPLACE} --finish; rm loading`);
    await until('the load has ended', () => lab.operator.run('ls ended'), 30_000);
    expect(await lab.operator.run('cat errors')).toBe('');
    expect(await client.sql('SELECT count(*) FROM load')).toBe(await lab.operator.run('grep -c INSERT commits'));
    expect(await client.sql(PRIMARY)).toBe(primary);
  });

  it.each(NODES)('leaves no old password or certificate that works on pg%i', async (node) => {
    const origin = `https://${addressOf(node)}`;
    const results = {
      api: await worksWith(callApi(node)),
      etcd: await worksWith(
        `curl -f --cacert client.crt --cert $dir/hosts/pg1/etcd.crt --key $dir/hosts/pg1/etcd.key ${origin}:2379/version`,
      ),
      dashboard: await worksWith(`printf '{"user": "admin", "password": "%s"}' "$(cat $dir/admin.password)" |
        curl -f --cacert client.crt --json @- ${origin}:8009/api/login`),
      pooled: await logIn('users/app', node, 6432),
      pooler: await logIn('pgbouncer', node, 6432),
    };
    expect(results).toEqual(Object.fromEntries(Object.keys(results).map((name) => [name, [true, false]])));
    for (const name of Object.keys(ROLES) as (keyof typeof ROLES)[])
      expect(await logIn(name, node, 5432), name).toEqual([true, false]);
  });

  it("keeps only the passphrase, and refuses the colleague's directory", async () => {
    const same = `cd colleague; find shop.secrets -type f ! -name '*.json' ! -name .gitignore -exec cmp -s {} ../{} ';' -print`;
    expect(await lab.operator.run(same)).toBe('shop.secrets/passphrase');
    expect((await lab.operator.try('kornakctl setup apply colleague/cluster.yml --force')).stderr).toContain('KN0805');
    const { stdout, stderr } = await lab.plan(FILE);
    expect(stdout).toContain('Nothing to change.');
    expect(stderr).not.toContain('Warning');
  });

  it('restores a backup from before, and keeps the new passwords', async () => {
    await lab.operator.run(`${CTL} restore --to-time '${target}' --force`);
    expect((await lab.plan(FILE)).stderr).not.toContain('PostgreSQL has another password');
    expect(await client.onPort(6432).sql('SELECT count(*) FROM load')).toBe('0');
    for (const name of Object.keys(ROLES) as (keyof typeof ROLES)[])
      expect(await logIn(name, 1, 5000), name).toEqual([true, false]);
  });

  it("replaces the probe's password with the manual's commands", async () => {
    const repair = `kornakctl psql -d kornak_probe -c 'DELETE FROM kornak_probe.login'; kornakctl probe --repair`;
    expect(await lab.node(1).run(repair)).toContain('reset the login of role kornak_probe');
  });
});

function callApi(node: number): string {
  return `curl -f --cacert client.crt -u "kornak:$(cat $dir/restapi.password)" https://${addressOf(node)}:8008/kornak/recent-log`;
}
