// Each kind of channel against a receiver on the loopback address.
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import { afterAll, describe, expect, onTestFinished, test } from 'vitest';
import { type Channel, channelOf } from '../../../src/features/alerts/channels/channel.ts';
import { notificationOf, reminderNotification } from '../../../src/features/alerts/channels/notification.ts';
import { freePorts } from '../../../src/local/network/ports.ts';
import { PROCESS_CLOCK } from '../../../src/system/process-clock.ts';
import { alertSettings, incident } from '../../support/alert-builders.ts';
import { makeCertificates } from '../../support/certificates.ts';
import { smtpSettings, startHttpReceiver, startSmtpReceiver } from '../../support/receivers.ts';

const MEMBER = 'pg2\r\nBcc: other@example.com';
const SUMMARY = 'slot <!channel> *x* & $(touch y) `z`\u001b[2J';
const SHOWN = 'slot <!channel> *x* & $(touch y) `z`\\u001b[2J';
const NOTIFICATION = notificationOf(
  { status: 'firing', incident: incident({ id: 'abc', alert: 'slot_retention', member: MEMBER, summary: SUMMARY }) },
  { scope: 'main', name: 'pg1', runbookUrl: 'https://example.com/runbook' },
);
const DELIVERED = { isDelivered: true, error: undefined };

const certificates = makeCertificates();
const keyPair = {
  key: readFileSync(certificates.serverKey, 'utf8'),
  cert: readFileSync(certificates.serverCert, 'utf8'),
};
afterAll(() => certificates.remove());

function send(written: object, notification = NOTIFICATION): ReturnType<Channel['send']> {
  const [settings] = alertSettings({ channels: [written] }).channels;
  if (settings === undefined) throw new Error('no channel');
  return channelOf(settings, PROCESS_CLOCK).send(notification);
}

async function closing<Receiver extends { close(): void }>(starting: Promise<Receiver>): Promise<Receiver> {
  const receiver = await starting;
  onTestFinished(() => receiver.close());
  return receiver;
}

describe('HTTP channels', () => {
  test('a webhook gets JSON, its headers and an idempotency key', async () => {
    const { url, requests } = await closing(startHttpReceiver());
    expect(await send({ webhook: { url: `${url}/hook`, headers: { Authorization: 'Bearer abcdef' } } })).toEqual(
      DELIVERED,
    );
    expect(requests).toMatchObject([
      {
        method: 'POST',
        headers: {
          authorization: 'Bearer abcdef',
          'idempotency-key': 'abc-firing',
          'content-type': 'application/json',
        },
        body: { id: 'abc', status: 'firing', member: MEMBER, runbook: 'https://example.com/runbook#slot_retention' },
      },
    ]);
  });

  test('a webhook gets a reminder with a status and an id that it already knows', async () => {
    const { url, requests } = await closing(startHttpReceiver());
    const incidents = [incident({ id: 'abc', alert: 'member_down' }), incident({ id: 'def', alert: 'slot_retention' })];
    await send(
      { webhook: { url } },
      reminderNotification({ id: 'day2', incidents }, [], { scope: 'main', name: 'pg1' }),
    );
    expect(requests[0]).toMatchObject({
      headers: { 'idempotency-key': 'day2-reminder' },
      body: {
        id: 'abc',
        status: 'firing',
        alert: 'member_down',
        reminder_id: 'day2',
        alerts: [{ id: 'abc' }, { id: 'def' }],
      },
    });
  });

  test('Slack gets text without markup or mentions', async () => {
    const { url, requests } = await closing(startHttpReceiver());
    expect(await send({ slack: { url } })).toEqual(DELIVERED);
    expect(requests[0]?.body).toMatchObject({ mrkdwn: false });
    expect(requests[0]?.body['text']).toContain('slot &lt;!channel&gt; *x* &amp; $(touch y)');
  });

  test('Telegram gets plain text', async () => {
    const { url, requests } = await closing(startHttpReceiver());
    expect(await send({ telegram: { api_url: url, token: '123:abc', chat_id: -100 } })).toEqual(DELIVERED);
    expect(requests).toMatchObject([{ path: '/bot123:abc/sendMessage', body: { chat_id: '-100' } }]);
    expect(requests[0]?.body['text']).toContain(SHOWN);
    expect(requests[0]?.body).not.toHaveProperty('parse_mode');
  });

  test('an error page is reported on one line, without the secrets that it repeats', async () => {
    const receiver = await closing(startHttpReceiver());
    receiver.respond = (response, { path, headers }) =>
      response.writeHead(500).end(`no route\n${path} for ${headers.authorization}\u001b${'x'.repeat(100_000)}`);
    const webhook = {
      url: `${receiver.url}/hook/T0P-S3CRET-PATH?k=s3cret-query`,
      headers: { Authorization: 'Bearer s3cret-header' },
    };
    const { isDelivered, error = '' } = await send({ webhook });
    expect(isDelivered).toBe(false);
    expect(error).toMatch(/^HTTP 500: no route \/hook\/\*\*\*\?k=\*\*\* for Bearer \*\*\*\\u001bx+…$/);
  });

  test('a redirect is not followed', async () => {
    const receiver = await closing(startHttpReceiver());
    receiver.respond = (response) => response.writeHead(307, { Location: '/other' }).end();
    expect(await send({ webhook: { url: receiver.url } })).toMatchObject({
      error: 'HTTP 307: redirects are not followed',
      mayHaveArrived: true,
    });
    expect(receiver.requests).toHaveLength(1);
  });

  test.each([
    ['20', 20_000],
    ['1500', 60_000],
    ['Mon, 01 Jan 2001 00:00:40 GMT', 40_000],
    ['Sun, 31 Dec 2000 00:00:00 GMT', undefined],
    ['0', undefined],
    ['soon', undefined],
  ])('Retry-After: %s', async (value, retryAfterMs) => {
    const receiver = await closing(startHttpReceiver());
    const headers = { 'Retry-After': value, Date: 'Mon, 01 Jan 2001 00:00:00 GMT' };
    receiver.respond = (response) => response.writeHead(429, headers).end();
    expect(await send({ slack: { url: receiver.url } })).toMatchObject({ mayHaveArrived: false, retryAfterMs });
  });

  test('a receiver that is down is reported', async () => {
    const [port] = await freePorts(1);
    expect((await send({ webhook: { url: `http://127.0.0.1:${port}/` } })).error).toContain('ECONNREFUSED');
  });

  test('HTTPS needs a trusted certificate', async () => {
    const { url } = await closing(startHttpReceiver(keyPair));
    expect((await send({ webhook: { url } })).error).toContain('certificate');
    expect(await send({ webhook: { url, ca_file: certificates.ca } })).toEqual(DELIVERED);
    const otherName = { url: url.replace('127.0.0.1', 'localhost'), ca_file: certificates.ca };
    expect((await send({ webhook: otherName })).error).toContain('does not match');
  });
});

test.each(['http', 'https', 'smtp'])('%s: a silent receiver is disconnected at the timeout', async (type) => {
  const server = createServer().listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  const closed = new Promise((resolve) => server.on('connection', (socket) => socket.resume().on('close', resolve)));
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const mail = { host: '127.0.0.1', port, from: 'a@example.com', to: 'b@example.com' };
  const channel = type === 'smtp' ? { smtp: mail } : { webhook: { url: `${type}://127.0.0.1:${port}` } };
  // Only plain HTTP sends the message without waiting for the receiver.
  const expected = { isDelivered: false, error: 'no answer within 1 s', mayHaveArrived: type === 'http' };
  expect(await send({ timeout: 1, ...channel })).toEqual(expected);
  await closed;
});

test('a timeout says whether the whole message was sent', async () => {
  const https = await closing(startHttpReceiver(keyPair));
  https.respond = () => undefined;
  const beforeData = await closing(startSmtpReceiver({ onRcptTo: () => undefined }));
  const afterData = await closing(startSmtpReceiver({ onData: (stream: Readable) => stream.resume() }));
  const channels = [
    { webhook: { url: https.url, ca_file: certificates.ca } },
    { smtp: smtpSettings(beforeData) },
    { smtp: smtpSettings(afterData) },
    { command: 'sleep 60' },
  ];
  const results = await Promise.all(channels.map((channel) => send({ timeout: 3, ...channel })));
  expect(results.map(({ mayHaveArrived }) => mayHaveArrived)).toEqual([true, false, true, true]);
});

describe('SMTP', () => {
  test('a name cannot add a header or a recipient', async () => {
    const smtp = await closing(startSmtpReceiver());
    expect(await send({ smtp: smtpSettings(smtp) })).toEqual(DELIVERED);
    const [mail] = smtp.mails;
    expect(mail?.recipients).toEqual(['dba@example.com']);
    expect(mail?.headers).not.toHaveProperty('bcc');
    expect(mail?.headers).toMatchObject({
      'message-id': '<abc.firing@kornak>',
      'content-type': 'text/plain; charset=utf-8',
    });
    expect(mail?.body).toContain(SHOWN);
  });

  test('the mails of an incident form a thread', async () => {
    const smtp = await closing(startSmtpReceiver());
    const conversation = { id: 'first', subject: '', lines: [] };
    await send({ smtp: smtpSettings(smtp) }, { ...NOTIFICATION, status: 'resolved', conversation });
    expect(smtp.mails[0]?.headers).toMatchObject({
      'in-reply-to': '<abc.firing@kornak>',
      references: '<first.firing@kornak> <abc.firing@kornak>',
    });
  });

  test('the server is greeted with a qualified name, or with helo', async () => {
    const names: string[] = [];
    const onMailFrom = (_: unknown, session: { hostNameAppearsAs: string }, done: () => void) => {
      names.push(session.hostNameAppearsAs);
      done();
    };
    const smtp = smtpSettings(await closing(startSmtpReceiver({ onMailFrom })));
    await send({ smtp });
    await send({ smtp: { ...smtp, helo: 'db.example.org' } });
    expect(names).toEqual([expect.stringMatching(/\.[a-z]/), 'db.example.org']);
  });

  test('a wrong password is reported and not shown', async () => {
    const smtp = await closing(startSmtpReceiver());
    const { isDelivered, error } = await send({ smtp: { ...smtpSettings(smtp), password: 'wr0ng-one' } });
    expect({ isDelivered, error }).toEqual({
      isDelivered: false,
      error: 'Invalid login: 535 Invalid username or password',
    });
  });

  test('an unknown recipient is reported, and the others are not mailed again', async () => {
    const smtp = await closing(startSmtpReceiver());
    const result = await send({ smtp: { ...smtpSettings(smtp), to: ['nobody@example.com', 'dba@example.com'] } });
    expect(result).toEqual({ isDelivered: true, error: 'nobody@example.com was refused: 550 No such user' });
  });

  test('if one recipient is deferred, the next attempt counts as a copy for the others', async () => {
    const deferred = Object.assign(new Error('Try later'), { responseCode: 450 });
    const onRcptTo = ({ address }: { address: string }, _: unknown, done: (error: Error | null) => void): void =>
      done(address.startsWith('full@') ? deferred : null);
    const smtp = await closing(startSmtpReceiver({ onRcptTo }));
    const sendTo = (...to: string[]) => send({ smtp: { ...smtpSettings(smtp), to } });
    expect(await sendTo('full@example.com', 'dba@example.com')).toMatchObject({
      isDelivered: false,
      mayHaveArrived: true,
    });
    expect(await sendTo('full@example.com')).not.toHaveProperty('mayHaveArrived', true);
  });

  test.each(['starttls', 'implicit'])('tls: %s verifies the certificate', async (tls) => {
    const smtp = await closing(startSmtpReceiver({ ...keyPair, secure: tls === 'implicit' }));
    expect((await send({ smtp: { ...smtpSettings(smtp), tls } })).error).toContain('certificate');
    expect(await send({ smtp: { ...smtpSettings(smtp), tls, ca_file: certificates.ca } })).toEqual(DELIVERED);
    expect(smtp.mails).toMatchObject([{ isEncrypted: true }]);
  });

  test('tls: starttls sends nothing to a server without TLS', async () => {
    const smtp = await closing(startSmtpReceiver());
    expect((await send({ smtp: { ...smtpSettings(smtp), tls: 'starttls' } })).error).toContain('STARTTLS');
    expect(smtp.mails).toEqual([]);
  });
});

describe('command', () => {
  test('gets JSON on stdin and text in its environment', async () => {
    const dir = mkdtempSync(join(tmpdir(), 'kornak-alert-'));
    onTestFinished(() => rmSync(dir, { recursive: true }));
    const command = `sh -c 'cd ${dir}; cat > input; printf %s "$ALERT_STATUS $ALERT_TEXT" > text'`;
    expect(await send({ command })).toEqual(DELIVERED);
    expect(JSON.parse(readFileSync(join(dir, 'input'), 'utf8'))).toMatchObject({ id: 'abc', summary: SUMMARY });
    expect(readFileSync(join(dir, 'text'), 'utf8')).toMatch(/^firing \[WARNING\] main: slot/);
    expect(readFileSync(join(dir, 'text'), 'utf8')).toContain(SHOWN);
  });

  test.each([
    [`sh -c 'echo pager is down >&2; exit 4'`, 'sh failed (exit code 4): pager is down'],
    ['/nonexistent/pager', 'pager could not be started'],
    ['sleep 60', 'no answer within 1 s'],
  ])('reports the failure of %s', async (command, error) => {
    expect(await send({ command, timeout: 1 })).toMatchObject({
      isDelivered: false,
      error: expect.stringContaining(error) as string,
    });
  });
});
