import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { stalled } from '../../../lab/drivers/writer.ts';
import { until } from '../../../src/local/wait.ts';
import { all, connectThroughPrimary, editEndpoints, listing, MISSING, shareLab, unexpected } from './fixtures.ts';

/** The router's default pause_timeout. */
const PAUSE_SECONDS = 30;

describe.skipIf(MISSING)('the printed settings', () => {
  const sharedLab = shareLab();

  it('reach a replica with --read-only', async () => {
    const lab = sharedLab();
    const query = 'SELECT pg_is_in_recovery()::int';
    expect(await unexpected(await lab.connect(all('--read-only')), query, /^1$/)).toEqual([]);
  });

  it('let a long query, the longest pause and a switchover pass without an error', async () => {
    const lab = sharedLab();
    const sessions = await lab.connect(all('--host-list'));
    const pooled = (await lab.connect(all('--pooled', '--host-list'))).map((client) => lab.write(client));
    const late = [];
    for (const choice of all('--pooled', '--host-list')) late.push(await lab.build(choice));
    const longQueries = unexpected(sessions, `SELECT 1 FROM pg_sleep(${PAUSE_SECONDS})`, /^1$/);

    await lab.sendToPools('PAUSE');
    const resumed = sleep(PAUSE_SECONDS * 1000).then(() => lab.sendToPools('RESUME'));
    // These have to log in during the pause.
    for (const command of late) pooled.push(lab.write(await lab.start(command)));
    await resumed;
    expect.soft(await longQueries).toEqual([]);
    expect.soft(await stalled(pooled, 30_000)).toEqual([]);

    await (await lab.cluster.healthy()).run('kornakctl --strict-exit switchover --force');
    expect.soft(await stalled(pooled, 30_000)).toEqual([]);
    expect(pooled.flatMap(({ errors }) => errors.slice(0, 1))).toEqual([]);
    expect(await lab.lost(pooled)).toEqual([]);
  });

  it('find the primary if there are no proxies', async ({ onTestFinished }) => {
    const lab = sharedLab();
    const { cluster } = lab;
    if ((await cluster.primary()).name === 'pg1') await cluster.lead(cluster.at('pg2'));
    await editEndpoints(lab, 's/"proxy"/"hidden"/');
    onTestFinished(() => editEndpoints(lab, 's/"hidden"/"proxy"/'));
    const query = "SELECT NOT pg_is_in_recovery() AND inet_client_addr() < '10.0.0.11'";
    expect(await unexpected(await lab.connect(listing()), query, /^t(rue)?$/)).toEqual([]);
  });

  it('end a query that waits for a dead machine, and skip that host in new connections', async () => {
    const lab = sharedLab();
    const { primary, hosts, clients } = await connectThroughPrimary(lab, []);
    const hanging = unexpected(clients, 'SELECT 1 FROM pg_sleep(600)', /: error /);
    // After a second, the requests have been acknowledged, so only keepalives can find the dead host.
    const asleep =
      "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep' AND query_start < now() - '1s'::interval";
    await until('all queries run', async () => Number(await primary.sql(asleep)) === clients.length);
    await primary.cut();
    expect(await hanging).toEqual([]);

    lab.stopClients();
    await lab.cluster.healthy();
    expect(await unexpected(await lab.connect(listing(...hosts)), 'SELECT 1', /^1$/)).toEqual([]);
  });
});
