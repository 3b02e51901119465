// The messages that a chat gets, with the default delays, on the cluster that setup installs.
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { expect, onTestFinished, test } from 'vitest';
import { InstalledCluster, installedMissing } from '../../../lab/installed/cluster.ts';
import { until } from '../../support/kornak-cluster.ts';

const ALERTS = `alerts:
  disk_used_percent: 100
  channels: [{ slack: { url: { secret: chat } } }, { webhook: { url: 'http://10.0.0.5:9999/hook' } }]`;
const RECEIVER = `http.createServer(async (request, response) => {
  console.log(JSON.stringify({ ...JSON.parse(Buffer.concat(await request.toArray())), path: request.url }));
  response.end();
}).listen(9999, '10.0.0.5')`;

type Posted = Readonly<Record<'path' | 'text' | 'id' | 'alert' | 'title' | 'status', string>>;

test.skipIf(installedMissing() !== undefined)(
  'a lost primary is at most four messages',
  { timeout: 600_000 },
  async () => {
    const cluster = await InstalledCluster.create(ALERTS, undefined, {
      secrets: { chat: 'http://10.0.0.5:9999/chat' },
    });
    onTestFinished(() => cluster.remove());
    const receiver = spawn('env', [...cluster.app.enter, process.execPath, '-e', RECEIVER]);
    onTestFinished(() => void receiver.kill());
    const posted: Posted[] = [];
    createInterface(receiver.stdout).on('line', (line) => posted.push(JSON.parse(line) as Posted));
    const at = (path: string) => posted.filter((each) => each.path === path);

    const primary = await cluster.primary();
    await primary.cut();
    await until('the member is reported', () => at('/hook').some(({ alert }) => alert === 'member_down'), 120_000);
    await primary.boot();
    const isOver = ({ text }: Posted): boolean => text.includes('[RESOLVED]') && !text.includes('till open');
    await until('the chat hears that it is over', () => at('/chat').some(isOver), 300_000);

    const texts = at('/chat').map(({ text }) => text);
    expect(texts.length, texts.join('\n\n')).toBeLessThanOrEqual(4);
    expect(texts.find((text) => text.includes('failover: '))).toMatch(/^\[(?!RESOLVED)/);
    expect(at('/hook').length).toBeGreaterThan(6);
    for (const { alert, title } of at('/hook').filter(({ status }) => status === 'firing')) {
      const first = at('/chat').find(({ text }) => text.includes(alert) || text.includes(title));
      expect(first, alert).toBeDefined();
    }
  },
);
