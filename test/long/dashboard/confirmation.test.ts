// The dialog of an action whose plan changes before it is confirmed, in Chromium against a cluster in memory.
import { describe, expect, test } from 'vitest';
import { chromiumMissing, inspect, openPage } from '../../support/browser.ts';
import { mockVisits } from '../../support/dashboard-visit.ts';
import { MockCluster } from '../../support/mock-cluster.ts';
import { withFeatures } from '../../support/mock-dashboard.ts';

describe.skipIf(chromiumMissing !== undefined)('the dashboard', () => {
  const visit = mockVisits();

  test('asks again if the primary has come to need a restart too', async () => {
    const cluster = withFeatures(new MockCluster());
    const { pg1, pg3 } = cluster.members;
    Object.assign(pg3, { lagBytes: 0, data: { pending_restart: true } });
    cluster.routes['POST /restart'] = () => JSON.stringify(Object.assign(pg3, { restarts: 1, data: {} }));
    cluster.routes['POST /switchover'] = () => {
      cluster.switchOver();
      pg1.data = {};
    };
    const { page } = await visit(cluster);
    await openPage(page, 'Actions');
    await page.getByLabel('Members').selectOption('pending');
    await page.getByLabel('Stop the leader').selectOption('now');
    await page.getByRole('button', { name: 'Restart…' }).click();
    const dialog = page.getByRole('dialog');
    await dialog.getByText('Restart pg3').waitFor();
    pg1.data = { pending_restart: true };
    await dialog.getByRole('button', { name: 'Restart', exact: true }).click();
    await dialog.getByText('Switch over from pg1').waitFor();
    await dialog.getByText('KN2294').waitFor();
    await inspect(page, 'plan-changed');
    expect(cluster.calls.filter(({ url }) => /\/(restart|switchover)$/.test(url))).toEqual([]);
    await dialog.getByRole('button', { name: 'Restart', exact: true }).click();
    await dialog.getByText('Succeeded').waitFor({ timeout: 30_000 });
    expect([cluster.leader, pg3.restarts]).toEqual(['pg2', 1]);
  });
});
