import { expect, onTestFinished, test } from 'vitest';
import { ownCluster, startMembers } from '../../support/cluster-fixtures.ts';
import { until } from '../../support/kornak-cluster.ts';
import { ROUTING_KEY, startPagerDuty } from '../../support/pagerduty.ts';
import { smtpSettings, startHttpReceiver, startSmtpReceiver } from '../../support/receivers.ts';

test('"no primary" is sent without etcd, and another member resolves it after the sender has died', async () => {
  const [http, smtp, pagerDuty] = await Promise.all([startHttpReceiver(), startSmtpReceiver(), startPagerDuty()]);
  onTestFinished(() => {
    http.close();
    smtp.close();
    pagerDuty.receiver.close();
  });
  const channels = [
    { webhook: { url: `${http.url}/hook` } },
    { smtp: smtpSettings(smtp) },
    { pagerduty: { url: pagerDuty.url, routing_key: ROUTING_KEY } },
  ];
  const cluster = await ownCluster({
    dcs: { kornak: { leader_ttl: 10 } },
    // The disk of the test machine may be nearly full.
    more: () => ({ kornak: { alerts: { channels, disk_used_percent: 100 } } }),
  });
  const [primary, replica = primary] = await startMembers(cluster);
  const healthy = await until('check reports OK', async () => {
    const result = await cluster.ctl('check');
    return result.code === 0 && result.stdout;
  });
  expect(healthy).toMatch(new RegExp(`^OK - demo: the primary is ${primary.name}, 3 members up \\| primaries=1 .*\n$`));
  const outage = (status: string) =>
    http.notifications().filter((each) => each.alert === 'no_primary' && each.status === status);
  const mail = (id: string) => smtp.mails.find(({ headers }) => headers['message-id'] === `<${id}@kornak>`);

  await Promise.all([cluster.etcd.stop(), primary.killNode()]);
  const firing = await until('the webhook gets "no primary"', () => outage('firing')[0]);
  expect(firing).toMatchObject({ title: 'no primary', severity: 'critical', cluster: 'demo', resolved_at: null });
  expect(firing.summary).toContain('etcd is unreachable');
  const alarm = await until('the mail arrives', () => mail(`${firing.id}.firing`));
  expect(alarm.headers['subject']).toContain('[CRITICAL] demo: no primary');
  await until('PagerDuty has an incident', () => pagerDuty.incidents[0]);
  const critical = await replica.ctl('check');
  expect(critical.stdout).toMatch(/^CRITICAL - demo: no_primary: .*\n$/);
  expect(critical.code).toBe(2);

  await cluster.member(firing.sent_by).killNode();
  await cluster.etcd.heal();
  primary.start();
  const resolved = await until('the webhook gets "resolved"', () => outage('resolved')[0], 90_000);
  expect(resolved.id).toBe(firing.id);
  expect(resolved.sent_by).not.toBe(firing.sent_by);
  expect(await cluster.findPrimary()).toBeDefined();
  expect(new Set(outage('firing').map(({ id }) => id))).toEqual(new Set([firing.id]));
  await until('PagerDuty has no open incident', () => pagerDuty.incidents.every(({ isOpen }) => !isOpen));
  expect(pagerDuty.incidents.map(({ key }) => key)).toEqual([`kornak-${firing.id}`]);
});
