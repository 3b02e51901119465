// The messages about a machine that loses power, with the default delays, on the cluster that setup installs. The tests share it.
import { type ChildProcess, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { InstalledCluster, installedMissing } from '../../../lab/installed/cluster.ts';
import type { InstalledNode } from '../../../lab/installed/node.ts';
import type { AlertsStatus } from '../../../src/features/alerts/status.ts';
import { until } from '../../support/kornak-cluster.ts';

/** PagerDuty is configured as by `setup init`. */
const ALERTS = `alerts:
  disk_used_percent: 100
  channels:
    - slack: { url: { secret: chat } }
    - webhook: { url: 'http://10.0.0.5:9999/hook' }
    - pagerduty: { url: 'http://10.0.0.5:9999/pager', routing_key: { secret: key } }
      min_severity: warning`;
const RECEIVER = `http.createServer(async (request, response) => {
  console.log(JSON.stringify({ ...JSON.parse(Buffer.concat(await request.toArray())), path: request.url }));
  response.end();
}).listen(9999, '10.0.0.5')`;

type Posted = Readonly<Record<'path' | 'text' | 'alert' | 'title' | 'status' | 'dedup_key', string>> & {
  readonly payload?: { readonly summary: string };
};

describe.skipIf(installedMissing() !== undefined)('a machine that loses power', { timeout: 420_000 }, () => {
  let cluster: InstalledCluster;
  let receiver: ChildProcess;
  const posted: Posted[] = [];
  const at = (path: string) => posted.filter((each) => each.path === path);

  beforeAll(async () => {
    const secrets = { chat: 'http://10.0.0.5:9999/chat', key: 'key' };
    cluster = await InstalledCluster.create(ALERTS, undefined, { secrets });
    const child = spawn('env', [...cluster.app.enter, process.execPath, '-e', RECEIVER]);
    createInterface(child.stdout).on('line', (line) => posted.push(JSON.parse(line) as Posted));
    receiver = child;
  }, 240_000);
  afterAll(async () => {
    receiver.kill();
    await cluster.remove();
  });

  /** Returns the title of the one incident, once the machine is back and every channel knows that. */
  async function incidentAbout(node: InstalledNode): Promise<string | undefined> {
    posted.length = 0;
    await node.cut();
    const hasConsequence = () => at('/hook').some(({ alert }) => alert === 'proxy_offline');
    await until('the loss is reported', () => at('/pager').length > 0 && hasConsequence(), 120_000);
    await node.boot();
    const primary = await cluster.healthy();
    const isOver = async (): Promise<boolean> => {
      const { alerts, pending } = JSON.parse(await primary.run('kornakctl alerts list --json')) as AlertsStatus;
      return [...alerts, ...pending].every(({ alert }) => alert === 'failover');
    };
    await until('the incident is resolved', () => at('/pager').some(({ payload }) => payload === undefined), 120_000);
    await until('all alerts have ended', isOver, 120_000);
    const isLast = ({ text }: Posted): boolean => text.includes('[RESOLVED]') && !text.includes('till open');
    await until('the chat hears that it is over', () => at('/chat').some(isLast), 180_000);
    expect(new Set(at('/pager').map((each) => each.dedup_key)).size, JSON.stringify(at('/pager'))).toBe(1);
    return at('/pager')[0]?.payload?.summary;
  }

  test('is named in the first message on every channel, if it is a replica', async () => {
    const primary = await cluster.primary();
    const replica = cluster.nodes.find((node) => node !== primary) ?? primary;
    const incident = await incidentAbout(replica);
    for (const text of [incident, at('/hook')[0]?.text, at('/chat')[0]?.text]) {
      expect(text).toContain(`member down (${replica.name})`);
      expect(text).toContain(`no failover happened, and the primary is ${primary.name}`);
    }
  });

  test('is named with its successor, in at most four messages to a chat, if it is the primary', async () => {
    const primary = await cluster.primary();
    const incident = await incidentAbout(primary);
    const texts = at('/chat').map(({ text }) => text);
    const failover = `${(await cluster.primary()).name} took over from ${primary.name}`;
    const firing = at('/hook').filter(({ status }) => status === 'firing');
    expect(incident).toContain(`member down (${primary.name})`);
    expect(incident).toContain(failover);
    for (const text of [firing[0]?.text, texts[0]])
      expect(text).toContain(`${primary.name} does not answer; ${failover}`);
    expect(texts.length, texts.join('\n\n')).toBeLessThanOrEqual(4);
    expect(texts[0]).toMatch(/^\[(?!RESOLVED)/);
    expect(at('/hook').length).toBeGreaterThan(4);
    for (const { alert, title } of firing)
      expect(
        texts.find((text) => text.includes(alert) || text.includes(title)),
        alert,
      ).toBeDefined();
  });
});
