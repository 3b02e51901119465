// Runs the manual's commands for psql, a wrong DELETE, a recovery conflict and the removal of Kornak, on one installation.
import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { machinesMissing } from '../../../lab/machines/machines.ts';
import { until } from '../../../src/local/wait.ts';
import { guideSteps } from '../../support/guide.ts';
import { Client, clusterFile, installCluster, type SetupLab } from '../../support/setup-lab.ts';
import { runStep } from '../disasters/page.ts';

const SHOP = `databases: {shop: {owner: shop}}
backup: {repository: {path: /mnt/backups}, schedule: {full: 'off', diff: 'off'}}
`;
const ORDERS = String.raw`
  CREATE TABLE orders (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, customer_id int, total int, note text);
  INSERT INTO orders (customer_id, total, note)
    SELECT n % 10, n, (ARRAY[NULL, '', E'é\t"\n\\.\n'])[n % 3 + 1] FROM generate_series(1, 1000) n`;
const COUPONS = `CREATE TABLE coupons (id serial PRIMARY KEY); INSERT INTO coupons SELECT FROM generate_series(1, 50);
  ALTER TABLE orders ADD coupon_id int REFERENCES coupons;
  CREATE VIEW coupon_use AS SELECT c.id FROM coupons c JOIN orders ON coupon_id = c.id`;
const DIGEST = `SELECT md5(string_agg((id, customer_id, total, note)::text, '' ORDER BY id)) FROM orders WHERE id <= 1000`;
const REMOTE = 'kornakctl -c cluster.yml';
const UNDO = 'backup/undo-a-mistake.md';
const WAIT = { timeout: 30_000, interval: 500 };

describe.skipIf(machinesMissing() !== undefined)("the manual's answers", { timeout: 300_000 }, () => {
  let lab: SetupLab;
  let client: Client;
  let digest: string;
  let version: string;

  /** Runs a page, or its section with this heading. `edit` fills in what a reader would. Returns the output. */
  async function follow(page: string, heading?: string, edit = (text: string) => text): Promise<string> {
    const text = readFileSync(new URL(`../../../docs/${page}`, import.meta.url), 'utf8');
    const part =
      heading === undefined ? text : text.split(/^## /m).find((section) => section.startsWith(`${heading}\n`));
    const steps = guideSteps(edit(part?.replaceAll(/\b15\b/g, version) ?? ''));
    expect(steps).not.toEqual([]);
    let output = '';
    for (const step of steps) output += await runStep(lab.room, step);
    return output;
  }
  const fromOperator = (text: string): string =>
    text.replaceAll('root@pg1', 'root@ops').replaceAll('kornakctl', `${REMOTE} --on pg1`);
  const errorOn = async (node: number, args: string): Promise<string> =>
    (await lab.node(node).try(`kornakctl psql ${args}`)).stderr;

  beforeAll(async () => {
    ({ lab, client } = await installCluster(clusterFile([1, 2, 3], SHOP)));
    if ((await lab.leader(1)) !== 1) await lab.node(1).run('kornakctl switchover --candidate pg1 --force');
    version = await lab.node(1).run('cat /var/lib/postgresql/*/shop/PG_VERSION');
    await lab.node(1).run('cat > ~postgres/.psqlrc', '\\timing\n');
    await client.sql(ORDERS);
    digest = await client.sql(DIGEST);
  }, 900_000);
  afterAll(() => lab.remove());

  it('opens psql from a node and from the operator', async () => {
    await follow('operate/psql.md');
    expect(await lab.operator.run('head -1 orders.csv')).toBe('id,customer_id,total,note');
    const script = String.raw`PGUSER=shop PGPORT=1 kornakctl psql -Atc 'SELECT user, inet_server_addr()' -c '\! id -un'`;
    expect(await lab.node(2).run(`${script} 2>&1`)).toBe('postgres|10.0.0.11\npostgres');
    expect(await errorOn(2, '-m nobody')).toContain('pg1, pg2, pg3');
    expect(await errorOn(2, '--inspection')).toContain('KN2054');
  });

  it("runs a script in any encoding, and returns psql's exit code", async () => {
    const { code, stdout } = await lab.operator.try(
      String.raw`printf "SET client_encoding = latin1;\nSELECT ascii('\351');\nSELECT 1/0;" > a.sql
      kornakctl psql -c cluster.yml -Atq -v ON_ERROR_STOP=1 -f a.sql`,
    );
    expect([code, stdout.trim()]).toEqual([3, '233']);
  });

  it('cancels a query at Ctrl-C, and keeps the session', async () => {
    const typing = lab.operator.run(String.raw`
      await() { timeout 30 sh -c 'until grep -qs "$0" "$1"; do sleep 0.1; done' "$@"; }
      { await 'pg2: shop=#' screen; echo 'SELECT pg_sleep(40);'; await yes running; printf '\003'
        await 'user request' screen; printf '%s\n' 'SELECT 6 * 7 AS n \gset' '\echo is :n' '\q'; await EXIT_CODE screen
      } | script -qefc 'exec ${REMOTE} psql -m pg2 shop' screen`);
    const sleepers = `kornakctl psql -m pg2 -Atc "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'"`;
    await expect.poll(() => lab.node(2).run(sleepers), WAIT).toBe('1');
    await lab.operator.run('echo yes > running');
    expect(await typing).toMatch(/due to user request.*is 42/s);
  });

  it('gets rows back after a DELETE, and keeps newer rows', async () => {
    await lab.node(1).run('kornakctl backup create');
    const xid = await client.sql('BEGIN; DELETE FROM orders WHERE customer_id = 7; SELECT txid_current(); COMMIT');
    await client.sql('INSERT INTO orders (customer_id) VALUES (7)');
    const withXid = (text: string): string => text.replaceAll('7421', xid);
    await follow(UNDO, 'Find the transaction', withXid);
    await lab.node(1).run(`kornakctl restore --inspect --to-xid ${xid} --exclusive`);
    expect(await errorOn(2, '--inspection')).toMatch(/KN2055.*pg1/);
    await lab.node(1).run('kornakctl restore --end-inspection');
    await follow(UNDO, 'Open a copy', withXid);
    await follow(UNDO, 'Get rows back after a DELETE', withXid);
    expect(await client.sql(`${DIGEST}; SELECT count(*) FROM orders`)).toBe(`${digest}\n1001`);
  });

  it("gets values back after an UPDATE, from the operator's machine", async () => {
    await client.sql('UPDATE orders SET total = 0 WHERE customer_id = 7');
    await follow(UNDO, 'Get values back after an UPDATE', fromOperator);
    await follow(UNDO, 'Remove the copy', fromOperator);
    expect(await client.sql(DIGEST)).toBe(digest);
  });

  it("gets a dropped table back, from the operator's machine", async () => {
    await client.sql(COUPONS);
    const time = await client.sql('SELECT clock_timestamp()');
    await client.sql('DROP TABLE coupons CASCADE');
    await follow(UNDO, 'Get a table back after a DROP TABLE', (text) =>
      fromOperator(text).replace('10 minutes ago', time),
    );
    expect(
      await client.sql('INSERT INTO coupons DEFAULT VALUES RETURNING id; SELECT count(*) FROM coupon_use'),
    ).toMatch(/^100\d{3}\n0$/);
  });

  it('explains a conflict with recovery, and gives queries more time', async () => {
    const onReplica = (sql: string): Promise<string> => lab.node(2).run('kornakctl psql -m pg2 -At shop 2>&1', sql);
    await lab.node(1).run('kornakctl edit-config --force --pg max_standby_streaming_delay=100ms');
    await expect.poll(() => onReplica('SHOW max_standby_streaming_delay'), WAIT).toBe('100ms');
    const report = onReplica('SELECT pg_sleep(60) FROM orders LIMIT 1');
    await expect.poll(() => onReplica('SELECT wait_event FROM pg_stat_activity'), WAIT).toContain('PgSleep');
    await client.sql('ALTER TABLE orders ALTER total SET DEFAULT 0');
    expect(await report).toMatch(/canceling statement due to conflict with recovery.*relation lock/s);
    expect(await follow('troubleshoot/messages.md')).toMatch(/confl_lock +\| 1/);
    await expect.poll(() => onReplica('SHOW max_standby_streaming_delay'), WAIT).toBe('5min');
  });

  it("reaches a node's own server without etcd", async () => {
    const args = '-c /etc/kornak/kornak.yml -d etcd3://127.0.0.1:1 psql -Atc "SELECT 1"';
    expect((await lab.node(2).try(`kornakctl ${args}`)).stderr).toMatch(/KN2053.*psql -m pg1/s);
    expect(await lab.node(2).run(`kornakctl ${args} -m pg2`)).toBe('1');
  });

  it('removes Kornak, and leaves a server that commits after a reboot', async () => {
    await follow('install/uninstall.md');
    await lab.node(1).reboot();
    const url = client.url.replace(/@[^/]+/, '@10.0.0.11:5432');
    const direct = new Client(lab.operator, url, 'shop.secrets/users/shop.password');
    await until('the server accepts logins', () => direct.sql('SELECT 1'), 60_000);
    const checks = `SELECT count(*) FROM pg_replication_slots; SHOW archive_mode; ${DIGEST}`;
    expect(await direct.sql(`INSERT INTO orders DEFAULT VALUES; ${checks}`)).toBe(`0\noff\n${digest}`);
    expect(await lab.node(1).run('systemctl list-units --plain; ls /usr/bin')).not.toMatch(/^kornak/m);
  });
});
