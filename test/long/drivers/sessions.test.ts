import { describe, expect, it } from 'vitest';
import { until } from '../../../src/local/wait.ts';
import { all, connectThroughPrimary, editEndpoints, listing, MISSING, shareLab, unexpected } from './fixtures.ts';

describe.skipIf(MISSING)('the printed settings', () => {
  const sharedLab = shareLab();

  it('reach a replica with --read-only', async () => {
    const lab = sharedLab();
    const query = 'SELECT pg_is_in_recovery()::int';
    expect(await unexpected(await lab.connect(all('--read-only')), query, /^1$/)).toEqual([]);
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
