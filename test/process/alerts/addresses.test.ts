// A receiver whose name has several addresses, of which the first is slow or dead.
import { spawn } from 'node:child_process';
import dns from 'node:dns';
import { once } from 'node:events';
import { connect } from 'node:net';
import { beforeEach, expect, onTestFinished, test } from 'vitest';
import { channelOf } from '../../../src/features/alerts/channels/channel.ts';
import { testNotification } from '../../../src/features/alerts/channels/notification.ts';
import { PROCESS_CLOCK } from '../../../src/system/process-clock.ts';
import { rememberNames } from '../../../src/system/remembered-names.ts';
import { alertSettings } from '../../support/alert-builders.ts';
import { smtpSettings, startHttpReceiver, startSmtpReceiver } from '../../support/receivers.ts';

/** Each name lists the last bytes of its addresses. Nothing listens on 127.0.0.3. */
beforeEach(() => {
  const { lookup } = dns;
  rememberNames((host) =>
    Promise.resolve((host.match(/\d/g) ?? []).map((last) => ({ address: `127.0.0.${last}`, family: 4 }))),
  );
  return () => void Object.assign(dns, { lookup });
});

const RELAY = `const port = Number(process.argv[1]);
net.createServer((socket) => stream.pipeline(socket, net.connect(port, '127.0.0.1'), socket, () => {}))
  .listen({ host: '127.0.0.2', port, backlog: 1 }, () => console.log('ready'))`;

/** Relays 127.0.0.2 to 127.0.0.1. Until it is resumed, its queue is full, so the kernel answers no request for a connection. */
async function stalledRelay(port: number): Promise<{ resume(): void }> {
  const relay = spawn(process.execPath, ['-e', RELAY, String(port)]);
  onTestFinished(() => void relay.kill('SIGKILL'));
  await once(relay.stdout, 'data');
  relay.kill('SIGSTOP');
  const fillers = [1, 2].map(() => connect(port, '127.0.0.2').on('error', () => undefined));
  onTestFinished(() => fillers.forEach((socket) => socket.destroy()));
  await Promise.all(fillers.map((socket) => once(socket, 'connect')));
  return { resume: () => void relay.kill('SIGCONT') };
}

async function receiverOf(type: string) {
  const [http, smtp] = await Promise.all([startHttpReceiver(), startSmtpReceiver()]);
  onTestFinished(() => [http, smtp].forEach((each) => each.close()));
  const port = type === 'smtp' ? smtp.port : Number(new URL(http.url).port);
  const send = (host: string, timeout = 10) => {
    const target = type === 'smtp' ? { ...smtpSettings(smtp), host, tls: 'none' } : { url: `http://${host}:${port}/` };
    const channels = alertSettings({ channels: [{ [type]: target, timeout }] }).channels;
    const notification = testNotification('t', '', { scope: 'main', name: 'a', runbookUrl: undefined });
    return Promise.all(channels.map((each) => channelOf(each, PROCESS_CLOCK).send(notification)));
  };
  return { send, relay: await stalledRelay(port), count: () => http.requests.length + smtp.mails.length };
}

test.each(['webhook', 'smtp'])('%s: the first address is slow, and the other one refuses', async (type) => {
  const { send, relay, count } = await receiverOf(type);
  setTimeout(() => relay.resume(), 600);
  expect(await send('a2-a3.test')).toEqual([{ isDelivered: true }]);
  expect(count()).toBe(1);
});

test.each(['webhook', 'smtp'])('%s: only the last address answers', async (type) => {
  const { send, count } = await receiverOf(type);
  expect(await send('a2-a3-a2-a1.test')).toEqual([{ isDelivered: true }]);
  expect(count()).toBe(1);
});

test('the error names each address that refused, and a timeout says that nothing was sent', async () => {
  const { send } = await receiverOf('webhook');
  expect((await send('a3-a4.test'))[0]?.error).toMatch(/ECONNREFUSED 127.0.0.3.*ECONNREFUSED 127.0.0.4/);
  expect(await send('a2-a3.test', 1)).toMatchObject([{ isDelivered: false, mayHaveArrived: false }]);
});
