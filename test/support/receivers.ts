// An HTTP server and an SMTP server on the loopback address that record the notifications they get.
import { once } from 'node:events';
import { createServer, type IncomingHttpHeaders, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { createRequire } from 'node:module';
import type { AddressInfo, Server } from 'node:net';
import type { Readable } from 'node:stream';
import type { Notification } from '../../src/features/alerts/channels/notification.ts';

export interface KeyPair {
  readonly key: string;
  readonly cert: string;
}

export interface Received {
  readonly method: string;
  readonly path: string;
  readonly headers: IncomingHttpHeaders;
  readonly body: Record<string, unknown>;
}

export interface HttpReceiver {
  readonly url: string;
  readonly requests: Received[];
  /** Replace it to fail or to hang. */
  respond: (response: ServerResponse, request: Received) => void;
  /** The bodies that were posted to /hook. */
  notifications(): readonly Notification[];
  close(): void;
}

async function listen(server: Server): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return (server.address() as AddressInfo).port;
}

function whenRead(stream: Readable, use: (content: string) => void): void {
  const chunks: Buffer[] = [];
  stream.on('data', (chunk: Buffer) => chunks.push(chunk)).on('end', () => use(Buffer.concat(chunks).toString()));
}

export async function startHttpReceiver(tls?: KeyPair): Promise<HttpReceiver> {
  const server = tls === undefined ? createServer() : createTlsServer(tls);
  const requests: Received[] = [];
  const receiver: HttpReceiver = {
    url: `${tls === undefined ? 'http' : 'https'}://127.0.0.1:${await listen(server)}`,
    requests,
    respond: (response) => response.end('ok'),
    notifications: () =>
      requests.filter(({ path }) => path === '/hook').map(({ body }) => body as unknown as Notification),
    close() {
      server.close();
      server.closeAllConnections();
    },
  };
  server.on('request', (request: IncomingMessage, response: ServerResponse) => {
    const { method = '', url: path = '', headers } = request;
    whenRead(request, (content) => {
      const received = { method, path, headers, body: JSON.parse(content || '{}') as Received['body'] };
      requests.push(received);
      receiver.respond(response, received);
    });
  });
  return receiver;
}

export const SMTP_LOGIN = { username: 'kornak', password: 'smtp-s3cret' } as const;

export interface Mail {
  readonly recipients: readonly string[];
  readonly isEncrypted: boolean;
  /** By lower-case name, unfolded. */
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
}

export interface SmtpReceiver {
  readonly port: number;
  readonly mails: Mail[];
  close(): void;
}

type Done = (error?: Error | null, result?: unknown) => void;
interface SmtpSession {
  readonly secure: boolean;
  readonly envelope: { readonly rcptTo: readonly { readonly address: string }[] };
}

/** The package has no type declarations. */
const { SMTPServer } = createRequire(import.meta.url)('smtp-server') as {
  SMTPServer: new (options: object) => {
    server: Server;
    on(event: 'error', listener: () => void): void;
    close(): void;
  };
};

/** Requires `SMTP_LOGIN`, and refuses recipients named nobody. It offers TLS only if `options` has a key. */
export async function startSmtpReceiver(options: object = {}): Promise<SmtpReceiver> {
  const mails: Mail[] = [];
  const smtp = new SMTPServer({
    allowInsecureAuth: true,
    disableReverseLookup: true,
    closeTimeout: 1,
    disabledCommands: 'key' in options ? [] : ['STARTTLS'],
    onAuth({ username, password }: { username: string; password: string }, _: SmtpSession, done: Done) {
      const isValid = username === SMTP_LOGIN.username && password === SMTP_LOGIN.password;
      done(isValid ? null : new Error('Invalid username or password'), { user: username });
    },
    onRcptTo({ address }: { address: string }, _: SmtpSession, done: Done) {
      done(address.startsWith('nobody@') ? new Error('No such user') : null);
    },
    onData(stream: Readable, { secure, envelope }: SmtpSession, done: Done) {
      whenRead(stream, (message) => {
        const recipients = envelope.rcptTo.map(({ address }) => address);
        mails.push({ recipients, isEncrypted: secure, ...parseMail(message) });
        done();
      });
    },
    ...options,
  });
  // A sender that is killed resets its connection.
  smtp.on('error', () => undefined);
  return { port: await listen(smtp.server), mails, close: () => smtp.close() };
}

function parseMail(message: string): Pick<Mail, 'headers' | 'body'> {
  const end = message.indexOf('\r\n\r\n');
  const lines = message
    .slice(0, end)
    .replaceAll(/\r\n[ \t]+/g, ' ')
    .split('\r\n');
  const headers = lines.map(
    (line) => [line.slice(0, line.indexOf(':')).toLowerCase(), line.slice(line.indexOf(':') + 1).trim()] as const,
  );
  return { headers: Object.fromEntries(headers), body: message.slice(end + 4).replaceAll('=\r\n', '') };
}

export function smtpSettings({ port }: SmtpReceiver): Record<string, unknown> {
  return { host: '127.0.0.1', port, from: 'kornak@example.com', to: 'dba@example.com', ...SMTP_LOGIN };
}
