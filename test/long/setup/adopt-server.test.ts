// Debian's stock server becomes a cluster, with the commands of docs/install/adopt.md.
import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { LAB_PACKAGE, machinesMissing } from '../../../lab/machines/machines.ts';
import { until } from '../../../src/local/wait.ts';
import { applyUntil, createOldClient, OLD_URL, sqlOn } from '../../support/adoption.ts';
import { type Client, SetupLab } from '../../support/setup-lab.ts';

const PAGE = readFileSync(new URL('../../../docs/install/adopt.md', import.meta.url), 'utf8');
const [INIT = '', EDIT = '', APPLY = '', BACKUP = ''] = [...PAGE.matchAll(/```sh\n([^`]+)```/g)].map(
  ([, text]) => text,
);
const START =
  'sed -i s/^manual/auto/ /etc/postgresql/*/main/start.conf; systemctl daemon-reload; systemctl restart postgresql';
const OPTIONS = { timeout: 400_000 };

async function startStockServer(lab: SetupLab, settings: string): Promise<Client> {
  await lab
    .node(1)
    .run(
      `cd /etc/postgresql/*/main; cat > conf.d/shop.conf; echo 'host shop app 10.0.0.5/32 md5 # the shop' >> pg_hba.conf; ${START}`,
      `wal_level = logical\nshop.motto = 'it''s a \\\\ sale'\n${settings}`,
    );
  const client = await createOldClient(lab);
  await sqlOn(
    lab.node(1),
    `CREATE TABLE orders AS SELECT generate_series(1, 10000) id; ALTER SYSTEM SET work_mem = '7MB'; SELECT pg_reload_conf();
    SELECT pg_create_logical_replication_slot('cdc', 'test_decoding');`,
  );
  return client;
}

/** What a server collects over the years. */
async function age(lab: SetupLab): Promise<void> {
  for (const node of [1, 2, 3]) await lab.node(node).run('install -d -o postgres /srv/ssd');
  await lab
    .node(1)
    .run(
      `cd /etc/postgresql/*/main; echo 'app # the shop' > users; sed -i 's/^host shop app/host shop @users/' pg_hba.conf`,
    );
  await sqlOn(
    lab.node(1),
    `CREATE TABLESPACE ssd LOCATION '/srv/ssd'; ALTER TABLE orders SET TABLESPACE ssd;
    CREATE DATABASE history ENCODING LATIN1 LOCALE 'C' TEMPLATE template0; ALTER DATABASE history SET default_transaction_read_only = on;
    ALTER DATABASE history SET role = app; REVOKE CONNECT ON DATABASE postgres FROM PUBLIC;
    CREATE EXTENSION tsm_system_rows; ALTER EXTENSION tsm_system_rows DROP FUNCTION system_rows;
    UPDATE pg_proc SET probin = '$libdir/removed' WHERE proname = 'system_rows';
    ALTER SYSTEM SET archive_cleanup_command = 'pg_archivecleanup /archive %r'; ALTER SYSTEM SET log_file_mode = '0640';
    SELECT pg_reload_conf();`,
  );
}

describe.skipIf(machinesMissing())('a busy stock server', OPTIONS, () => {
  let lab: SetupLab;
  let client: Client;
  let output: readonly string[];

  beforeAll(async () => {
    lab = await SetupLab.create(3);
    await lab.node(2).run(START);
    client = await startStockServer(lab, `listen_addresses = '*'`);
    await age(lab);
    await lab.operator.run(
      `PGPASSWORD=old pg_recvlogical -d '${OLD_URL}' -S cdc --start -F 1 -s 1 -f changes </dev/null >consumer.log 2>&1 &`,
    );
    await client.startWriting();
  }, 600_000);
  afterAll(() => lab.remove());

  it.each([
    ['a file that no clone could read', 'cd /var/lib/postgresql/*/main', 'umask 077; touch old.conf', 'old.conf'],
    [
      'a setting that would make the restart fail',
      'cd /etc/postgresql/*/main/conf.d',
      'echo huge_pages = maybe > old.conf',
      'huge_pages',
    ],
  ])('refuses %s', async (_, enter, create, name) => {
    await lab.node(1).run(`${enter}; ${create}`);
    const { stderr } = await lab.operator.try(INIT);
    await lab.node(1).run(`${enter}; rm old.conf`);
    expect(stderr).toMatch(new RegExp(`KN2404.*${name}`));
  });

  it('becomes a cluster of three with one apply', async () => {
    await lab.operator.run(`${INIT}${EDIT}echo 'firewall: true' >> cluster.yml`);
    // Each line gets the number of sessions that have failed by then.
    const { code, stdout } = await lab.operator.try(`set -o pipefail
      echo y | { ${APPLY} } 2>&1 | while read -r line; do echo "$(wc -l < failures) $line"; done | tee >(logger -t apply)`);
    output = stdout.split('\n');
    expect(code, stdout).toBe(0);
    expect(stdout).toContain('NOTICE hba_without_tls');
    expect(stdout).toContain('becomes synchronous once a standby streams');
    await expect
      .poll(async () => (await lab.members(2)).map(({ Role, State }) => `${Role} ${State}`).toSorted(), {
        timeout: 30_000,
      })
      .toEqual(['Leader running', 'Replica streaming', 'Sync Standby streaming']);
  });

  it('interrupts the client only in the step that the plan announced', async () => {
    const steps = output.filter((line) => /^\d+ \[\d+\//.test(line));
    const announced = steps.filter((line) => line.includes('WRITES PAUSE'));
    expect(announced).toEqual([expect.stringContaining('switch over to pg2 and back')]);
    const index = steps.indexOf(announced.join());
    const [before, after] = [index - 1, index].map((at) => steps[at]?.split(' ')[0]);
    await client.acknowledges();
    expect([before, await lab.operator.run('wc -l < failures')]).toEqual(['0', after]);
  });

  it('keeps every row, setting and change in the slot', async () => {
    expect(await client.lost()).toEqual([]);
    for (const node of [1, 2, 3])
      expect(
        await sqlOn(
          lab.node(node),
          `SELECT count(*) FROM orders; SHOW work_mem; SHOW shop.motto; SELECT plugin FROM pg_replication_slots WHERE slot_name = 'cdc'`,
        ),
      ).toBe("10000\n7MB\nit's a \\ sale\ntest_decoding");
    await lab.operator.run('sort -u acknowledged > expected');
    const missing = `sed -n 's/.*counted: INSERT.*://p' changes | sort -u | comm -13 - expected`;
    await until('the consumer has every commit', async () => (await lab.operator.run(missing)) === '', 30_000);
  });

  it('lets pg_rewind connect, and does not let the replicas clean an old archive', async () => {
    const query = `SELECT has_database_privilege('rewinder', 'postgres', 'CONNECT'), current_setting('archive_cleanup_command'), current_setting('log_file_mode')`;
    expect(await sqlOn(lab.node(2), query)).toBe('t||0640');
  });

  it('takes backups, and has nothing left to change', async () => {
    await lab.operator.run(BACKUP);
    expect(await lab.operator.run('kornakctl setup plan cluster.yml')).toBe('Nothing to change.');
  });

  it('fails over, and the old service stays off after a reboot', async () => {
    await lab.node(1).reboot();
    await until('pg1 streams', async () => (await lab.members(2))[0]?.State === 'streaming', 90_000);
    expect(
      await lab.node(1).run('pg_lsclusters -h; systemctl list-units --no-legend --state=active "postgresql@*"'),
    ).toBe('');
  });
});

describe.skipIf(machinesMissing())('a stock server on localhost, with idle slots and a password', OPTIONS, () => {
  const SLOTS = `SELECT slot_name, restart_lsn FROM pg_replication_slots WHERE slot_name IN ('cdc', 'wal') ORDER BY 1`;
  let lab: SetupLab;
  let slots: string;
  const errorOf = async (script: string) => (await lab.operator.try(script)).stderr;

  beforeAll(async () => {
    lab = await SetupLab.create(2, { bare: ['pg2'] });
    await startStockServer(lab, '');
    await sqlOn(
      lab.node(1),
      `ALTER USER postgres PASSWORD 'it''s old'; CREATE UNLOGGED TABLE cart AS SELECT 42; SELECT pg_create_physical_replication_slot('wal', true);
      CREATE USER kornak_pgbouncer PASSWORD 'own-pooler'`,
    );
    slots = await sqlOn(lab.node(1), SLOTS);
  }, 600_000);
  afterAll(() => lab.remove());

  it('refuses a host without a server, a wrong password and a wrong directory', async () => {
    expect(await errorOf('kornakctl setup init --from 10.0.0.12')).toContain('KN2401');
    await lab.operator.run('kornakctl setup init --from admin@10.0.0.11; echo wrong > main.secrets/superuser.password');
    expect(await errorOf('kornakctl setup apply cluster.yml --force')).toContain('KN2406');
    await lab.operator.run(
      `echo "it's old" > main.secrets/superuser.password; sed 's|/main$|/other|' cluster.yml > other.yml`,
    );
    expect(await errorOf('kornakctl setup apply cluster.yml --force')).toMatch(/KN2406.*kornak_pgbouncer/);
    await lab.operator.run('echo own-pooler > main.secrets/pgbouncer.password');
    expect(await errorOf('kornakctl setup apply other.yml --force')).toContain('KN2405');
    expect(await lab.node(1).run('find /etc -path "/etc/kornak/*.json" -o -name "*.before-kornak"')).toBe('');
  });

  it('refuses an etcd that holds the cluster', async () => {
    await applyUntil(lab, 'record the start');
    await applyUntil(lab, 'enable and start kornak-etcd');
    const etcdctl =
      'cd /etc/kornak/etcd; etcdctl --cacert=ca.crt --cert=server.crt --key=server.key --endpoints=https://10.0.0.11:2379';
    await lab
      .node(1)
      .run(
        `${etcdctl} put /service/main/initialize ${await sqlOn(lab.node(1), 'SELECT system_identifier FROM pg_control_system()')}`,
      );
    expect(await errorOf('kornakctl setup apply cluster.yml --force')).toContain('KN2409');
    await lab.node(1).run(`${etcdctl} del /service/main/initialize`);
  });

  it('continues after interruptions, and restarts only once', async () => {
    await applyUntil(lab, 'hand the server over');
    await applyUntil(lab, 'restart PostgreSQL in place');
    expect(await lab.operator.run('kornakctl setup apply cluster.yml --force')).not.toContain('WRITES PAUSE');
    expect(await sqlOn(lab.node(1), `${SLOTS}; TABLE cart`)).toBe(`${slots}\n42`);
    expect(await lab.node(1).run(`PGPASSWORD="it's old" psql -XAt -h localhost -U postgres -c 'SHOW work_mem'`)).toBe(
      '7MB',
    );
  });

  it("keeps the password of the user's own pooler", async () => {
    const login = `PGPASSWORD=own-pooler psql -XAt -h localhost -U kornak_pgbouncer -d postgres -c 'SELECT user'`;
    expect(await lab.node(1).run(login)).toBe('kornak_pgbouncer');
  });

  it('adds a bare node later', async () => {
    await lab.operator
      .run(`sed -i 's/^nodes:/&\\n  pg2: 10.0.0.12/' cluster.yml; echo 'etcd: {hosts: [pg1]}' >> cluster.yml
      kornakctl setup apply cluster.yml --force --package ${LAB_PACKAGE}`);
    await until('pg2 streams', async () => (await lab.members(1))[1]?.State === 'streaming', 30_000);
  });
});
