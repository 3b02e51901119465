import { hostname } from 'node:os';
import { domainToASCII } from 'node:url';
import type { ChannelTarget } from '../../../config/features/alert-channels.ts';
import { type AttemptControl, DeliveryError } from './attempt.ts';
import { connectTo } from './connect.ts';
import { secureContextOf } from './http.ts';
import { type Notification, subjectOf, textOf } from './notification.ts';

type Smtp = ChannelTarget<'smtp'>;

const IMPLICIT_TLS_PORT = 465;
const LOOPBACK = /^(localhost|::1|127(\.\d{1,3}){3})$/i;

/** By default, a password never crosses the network unencrypted, and a local mail server needs no valid certificate. */
export function tlsOptionsOf({ tls, host, port, password }: Pick<Smtp, 'tls' | 'host' | 'port' | 'password'>): {
  readonly secure: boolean;
  readonly requireTLS: boolean;
  readonly ignoreTLS: boolean;
} {
  const isAuto = tls === 'auto';
  const secure = tls === 'implicit' || (isAuto && port === IMPLICIT_TLS_PORT);
  const ignoreTLS = !secure && (tls === 'none' || (isAuto && LOOPBACK.test(host)));
  return { secure, ignoreTLS, requireTLS: !secure && !ignoreTLS && (tls === 'starttls' || password !== undefined) };
}

/** The name in EHLO. Strict relays refuse one that is not fully qualified, so the sender's domain stands in for it. */
export function greetingName(hostName: string, from: string): string {
  const names = [hostName, /@([^\s@>]+)[^@]*$/.exec(from)?.[1] ?? ''].map((name) => domainToASCII(name));
  return names.find((name) => /\.[a-z]/.test(name) && !/^localhost\.|\.local(domain)?$/.test(name)) ?? hostName;
}

/** All mails of an incident refer to its first alert, so that a mail program can show them as one thread. */
function threadOf({ id, status, conversation }: Notification) {
  const messageId = `<${id}.${status}@kornak>`;
  const earlier = new Set([...(conversation ? [conversation.id] : []), ...(status === 'resolved' ? [id] : [])]);
  const references = [...earlier].map((each) => `<${each}.firing@kornak>`).filter((each) => each !== messageId);
  const inReplyTo = references.at(-1);
  return { messageId, ...(inReplyTo !== undefined && { inReplyTo, references }) };
}

/** Rejects if the message should be sent again. Returns a warning if some recipients were refused for good. */
export async function sendMail(
  smtp: Smtp,
  notification: Notification,
  { signal, onSent }: AttemptControl,
): Promise<string | undefined> {
  const { host, port, from, to, username: user, password, caFile } = smtp;
  const { createTransport } = await import('nodemailer');
  const security = tlsOptionsOf(smtp);
  const tls = security.ignoreTLS ? {} : { secureContext: await secureContextOf(caFile) };
  // nodemailer limits each step, but cannot be cancelled. Owning the socket limits the whole conversation.
  const connection = await connectTo(host, port, signal);
  try {
    const auth = user === undefined ? {} : { auth: { user, pass: password?.reveal() ?? '' } };
    const name = smtp.helo ?? greetingName(hostname(), from);
    const transport = createTransport({ name, host, port, connection, tls, ...security, ...auth });
    // nodemailer reads the message only after the server has asked for it.
    transport.use('stream', ({ message }, done) => {
      message.processFunc((content) => content.once('end', onSent));
      done();
    });
    const { rejectedErrors = [] } = await transport.sendMail({
      from,
      to: [...to],
      subject: subjectOf(notification),
      text: `${textOf(notification)}\n`,
      ...threadOf(notification),
      headers: { 'Auto-Submitted': 'auto-generated' },
    });
    if (rejectedErrors.length === 0) return undefined;
    const refusals = rejectedErrors
      .map(({ recipient, response }) => `${recipient} was refused: ${response}`)
      .join('; ');
    // The other recipients have the mail, and get it again with each attempt.
    if (rejectedErrors.some(({ responseCode = 0 }) => responseCode < 500))
      throw new DeliveryError(refusals, { mayHaveArrived: true });
    return refusals;
  } finally {
    connection.destroy();
  }
}
