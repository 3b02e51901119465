// The kinds of channel behind one interface.
import { basename } from 'node:path';
import type { ChannelSettings, ChannelTarget } from '../../../config/features/alert-channels.ts';
import type { Clock } from '../../../ports/clock.ts';
import { deadlineIn } from '../../../system/deadline.ts';
import { programFailure, runProgram } from '../../../system/run-program.ts';
import { shortHash } from '../ledger/transitions.ts';
import { type Attempt, attempt, type AttemptControl } from './attempt.ts';
import { type HttpRequest, secretsInUrl, sendHttp } from './http.ts';
import { type Notification, payloadOf, subjectOf, textOf } from './notification.ts';
import { pagerDutyEvent, sendToPagerDuty } from './pagerduty.ts';
import { sendMail } from './smtp.ts';
import { accountForNamedPrograms } from '../../../system/named-programs.ts';

export interface Channel extends Pick<ChannelSettings, 'name' | 'type' | 'minSeverity'> {
  /** Equal on all members that send to the same destination, so that only one of them has to. */
  readonly id: string;
  /** Has no secrets. */
  readonly target: string;
  /** Never rejects. */
  readonly send: (notification: Notification) => Promise<Attempt>;
}

interface Transport {
  readonly destination: readonly unknown[];
  readonly target: string;
  readonly secrets: readonly string[];
  /** Rejects if the notification must be sent again. May return a warning. */
  readonly send: (notification: Notification, control: AttemptControl) => Promise<string | void>;
}

export function channelOf(settings: ChannelSettings, clock: Clock): Channel {
  const { name, type, minSeverity, timeoutMs } = settings;
  const { destination, target, secrets, send } = transportOf(settings, clock);
  const sendOnce = (notification: Notification, limitMs = timeoutMs): Promise<Attempt> =>
    attempt((control) => send(notification, control), limitMs, secrets);
  return {
    name,
    type,
    minSeverity,
    target,
    id: shortHash([type, ...destination]),
    send: (notification) => (type === 'pagerduty' ? sendToPagerDuty(notification, sendOnce) : sendOnce(notification)),
  };
}

/** People get the alerts of an incident together. A program gets each one. */
export function isForPeople({ type }: Channel): boolean {
  return type === 'slack' || type === 'telegram' || type === 'smtp';
}

function transportOf({ type, target, timeoutMs }: ChannelSettings, clock: Clock): Transport {
  if (type === 'webhook') return webhook(target);
  if (type === 'slack') return slack(target);
  if (type === 'telegram') return telegram(target);
  if (type === 'pagerduty') return pagerDuty(target);
  return type === 'smtp' ? smtp(target) : command(target, timeoutMs, clock);
}

function http(url: string, requestOf: (notification: Notification) => Omit<HttpRequest, 'url'>): Transport {
  return {
    destination: [url],
    target: new URL(url).origin,
    secrets: secretsInUrl(url),
    send: (notification, control) => sendHttp({ url, ...requestOf(notification) }, control),
  };
}

function webhook({ url, headers, caFile }: ChannelTarget<'webhook'>): Transport {
  const transport = http(url.reveal(), (notification) => ({
    body: payloadOf(notification),
    headers: { 'Idempotency-Key': `${notification.id}-${notification.status}`, ...headers.reveal() },
    caFile,
  }));
  const values = Object.values(headers.reveal());
  return {
    ...transport,
    // A header may select the recipient.
    destination: [...transport.destination, ...values.toSorted()],
    secrets: [...transport.secrets, ...values.map((value) => value.replace(/^\w+ /, ''))],
  };
}

/** Slack reads `<…>` as a link or a mention even without Markdown. */
function slack({ url, caFile }: ChannelTarget<'slack'>): Transport {
  return http(url.reveal(), (notification) => {
    const text = textOf(notification).replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');
    return { body: { text, mrkdwn: false, unfurl_links: false }, caFile };
  });
}

/** Without `parse_mode`, Telegram shows the text as it is. */
function telegram({ apiUrl, token, chatId, caFile }: ChannelTarget<'telegram'>): Transport {
  const url = `${apiUrl.reveal().replace(/\/$/, '')}/bot${token.reveal()}/sendMessage`;
  const transport = http(url, (notification) => ({
    body: { chat_id: chatId, text: textOf(notification), disable_web_page_preview: true },
    caFile,
  }));
  return { ...transport, destination: [url, chatId], secrets: [token.reveal(), ...secretsInUrl(apiUrl.reveal())] };
}

function pagerDuty({ url, routingKey, caFile }: ChannelTarget<'pagerduty'>): Transport {
  const key = routingKey.reveal();
  const transport = http(url.reveal(), (notification) => ({ body: pagerDutyEvent(notification, key), caFile }));
  return { ...transport, destination: [...transport.destination, key], secrets: [key, ...transport.secrets] };
}

function smtp(target: ChannelTarget<'smtp'>): Transport {
  return {
    destination: [target.host, target.port, ...target.to.toSorted()],
    target: `${target.host}:${target.port}`,
    secrets: [target.password?.reveal() ?? ''],
    send: (notification, control) => sendMail(target, notification, control),
  };
}

/** The variables have no KORNAK_ prefix, because a kornakctl in the script would read those as its settings. */
function command([program = '', ...args]: ChannelTarget<'command'>, timeoutMs: number, clock: Clock): Transport {
  return {
    destination: [program, ...args],
    target: basename(program),
    secrets: [],
    async send(notification, { signal, onSent }) {
      const payload = payloadOf(notification);
      const { id, status, alert, severity, cluster, member, text } = payload;
      // The program has the whole message as soon as it runs.
      onSent();
      const result = await runProgram({
        program,
        args,
        runAs: accountForNamedPrograms(),
        inherits: true,
        // The signal ends the program at the timeout. An equal deadline would race with it.
        deadline: deadlineIn(clock, 2 * timeoutMs, signal),
        input: `${JSON.stringify(payload)}\n`,
        env: {
          ALERT_ID: id,
          ALERT_STATUS: status,
          ALERT_NAME: alert,
          ALERT_SEVERITY: severity,
          ALERT_CLUSTER: cluster,
          ALERT_MEMBER: member ?? '',
          ALERT_SUBJECT: subjectOf(notification),
          ALERT_TEXT: text,
        },
      });
      if (result.kind !== 'exited' || result.code !== 0) throw new Error(programFailure(basename(program), result));
    },
  };
}
