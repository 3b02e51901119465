// The items of `kornak.alerts.channels`.
import { isRecord, type JsonRecord } from '../../core/basics/json-record.ts';
import { Redacted } from '../../core/model/redacted.ts';
import { refuse, warn } from '../report.ts';
import {
  below,
  InvalidValue,
  kind,
  type LocalSetting,
  type Place,
  plainSection,
  section,
  type ValuesOf,
} from '../settings/declaration.ts';
import {
  absolutePath,
  command,
  duration,
  integer,
  oneLineSecret,
  oneOf,
  parseAnyText,
  parseMap,
  parseText,
  text,
  trimmedText,
} from '../settings/kinds.ts';

const CHANNELS_MAX = 16;
const HEADER_NAME = /^[\w!#$%&'*+.^`|~-]+$/;

/** The path or the query of a hook's URL is often its only credential. */
export const secretUrl = kind({ types: ['text'], isSecret: true }, (value) => {
  const url = parseText(parseAnyText(value).trim());
  if (!/^https?:\/\//i.test(url) || !URL.canParse(url))
    throw new InvalidValue('must be a URL that starts with http:// or https://');
  return new Redacted(url);
});

const headers = kind({ types: ['map'], isSecret: true }, (value) => {
  const entries = Object.entries(parseMap(value)).map(([name, content]) => {
    if (!HEADER_NAME.test(name)) throw new InvalidValue('must have valid HTTP header names as keys');
    if (typeof content !== 'string' || !/^[ -~]*$/.test(content))
      throw new InvalidValue('must have one line of ASCII text, in quotes, as each value');
    return [name, content] as const;
  });
  return new Redacted<Readonly<Record<string, string>>>(Object.fromEntries(entries));
});

const botToken = kind({ types: ['text'], isSecret: true }, (value) => {
  const token = parseAnyText(value).trim();
  if (!/^[\w:-]+$/.test(token)) throw new InvalidValue('must be a bot token, such as 123456:ABC-def');
  return new Redacted(token);
});

/** PagerDuty's own have 32 characters. Compatible services use other lengths. */
const routingKey = kind({ types: ['text'], isSecret: true }, (value) => {
  const key = parseAnyText(value).trim();
  if (!/^[!-~]{1,255}$/.test(key)) throw new InvalidValue('must be the integration key of a service, without spaces');
  return new Redacted(key);
});

const chatId = kind({ types: ['text', 'integer'] }, (value) =>
  Number.isSafeInteger(value) ? String(value) : parseText(value),
);

const addresses = kind({ types: ['text', 'list'] }, (value) => {
  const written: readonly unknown[] = Array.isArray(value) ? value : parseText(value).split(/[,;]/);
  const list = written.map((address) => parseText(parseAnyText(address).trim()));
  if (list.length === 0 || !list.every((address) => /^[^\s@,;<>]+@[^\s@,;<>]+$/.test(address)))
    throw new InvalidValue('must be a mail address or a list of them, without display names');
  return list;
});

const sender = kind({ types: ['text'] }, (value) => {
  const address = parseText(value);
  if (!/\S@\S/.test(address)) throw new InvalidValue('must be a mail address');
  return address;
});

const hostName = kind({ types: ['text'] }, (value) => {
  const host = parseText(parseAnyText(value).trim());
  if (/[\s/]|^[^:]*:\d*$/.test(host)) throw new InvalidValue('must be a host name or an IP address, without a port');
  return host;
});

const caFile = absolutePath({ key: 'ca_file', description: "CA certificates to use instead of the system's." });

const SMTP = {
  host: hostName({ key: 'host', isRequired: true, description: 'The mail server.' }),
  port: integer({ key: 'port', default: 587, min: 1, max: 65_535, description: 'Its port.' }),
  from: sender({ key: 'from', isRequired: true, description: 'The sender.' }),
  to: addresses({ key: 'to', isRequired: true, description: 'The recipients.' }),
  username: text({ key: 'username', aliases: ['user'], description: 'The user name for authentication.' }),
  password: oneLineSecret({ key: 'password', description: 'The password for authentication.' }),
  tls: oneOf('auto', 'starttls', 'implicit', 'none')({ key: 'tls', default: 'auto', description: 'Encryption.' }),
  helo: hostName({ key: 'helo', description: 'The name with which the member greets the mail server.' }),
  caFile,
};

const TYPES = {
  webhook: plainSection({
    url: secretUrl({ key: 'url', isRequired: true, description: 'Receives a POST request with JSON.' }),
    headers: headers({ key: 'headers', default: {}, description: 'Additional HTTP headers.' }),
    caFile,
  })({ key: 'webhook', isRequired: true, example: '{url: "https://example.com/hook"}', description: 'A webhook.' }),
  slack: plainSection({
    url: secretUrl({ key: 'url', aliases: ['webhook_url'], isRequired: true, description: 'The incoming webhook.' }),
    caFile,
  })({ key: 'slack', isRequired: true, example: '{url: "https://hooks.slack.com/…"}', description: 'Slack.' }),
  telegram: plainSection({
    token: botToken({ key: 'token', aliases: ['bot_token'], isRequired: true, description: "The bot's token." }),
    chatId: chatId({ key: 'chat_id', isRequired: true, description: 'The chat that receives the messages.' }),
    apiUrl: secretUrl({ key: 'api_url', default: 'https://api.telegram.org', description: 'The Bot API server.' }),
    caFile,
  })({ key: 'telegram', isRequired: true, example: '{token: "123456:ABC", chat_id: -100}', description: 'Telegram.' }),
  smtp: section(SMTP, { finish: checkCredentials })({
    key: 'smtp',
    isRequired: true,
    example: '{host: mail.example.com, from: kornak@example.com, to: dba@example.com}',
    description: 'Mail.',
  }),
  pagerduty: plainSection({
    routingKey: routingKey({
      key: 'routing_key',
      aliases: ['integration_key'],
      isRequired: true,
      description: 'The integration key of a service.',
    }),
    url: secretUrl({
      key: 'url',
      default: 'https://events.pagerduty.com/v2/enqueue',
      description: 'The address of the Events API v2.',
    }),
    caFile,
  })({
    key: 'pagerduty',
    isRequired: true,
    example: '{routing_key: "0123456789abcdef0123456789abcdef"}',
    description: 'PagerDuty.',
  }),
  command: command({
    key: 'command',
    isRequired: true,
    example: '"/usr/local/bin/page dba"',
    description: 'A program.',
  }),
};

const COMMON = plainSection({
  name: trimmedText({ key: 'name', description: 'Identifies the channel in kornakctl and in metrics.' }),
  minSeverity: oneOf('info', 'warning', 'critical')({ key: 'min_severity', default: 'info', description: 'A filter.' }),
  timeoutMs: duration({ key: 'timeout', default: 10, min: 0.1, max: 45, description: 'Time limit of one attempt.' }),
})({ key: 'channel', isRequired: true, description: 'The keys that every channel has.' });

type Targets = ValuesOf<typeof TYPES>;
export type ChannelType = keyof Targets;
export type ChannelTarget<Type extends ChannelType> = NonNullable<Targets[Type]>;

export type ChannelSettings = ReturnType<typeof COMMON.decode> & { readonly name: string } & {
    [Type in ChannelType]: { readonly type: Type; readonly target: ChannelTarget<Type> };
  }[ChannelType];

const TYPE_NAMES = Object.keys(TYPES) as readonly ChannelType[];

function checkCredentials(smtp: ValuesOf<typeof SMTP>): ValuesOf<typeof SMTP> {
  if ((smtp.username === undefined) !== (smtp.password === undefined))
    throw new InvalidValue('must have both username and password, or neither');
  return smtp;
}

function warnOfUnknownKeys(map: unknown, setting: LocalSetting<unknown>, place: Place, other: readonly string[]): void {
  if (!isRecord(map) || setting.settings === undefined) return;
  const declared = Object.values(setting.settings);
  const known = [...other, ...declared.flatMap(({ key, aliases = [] }) => [key, ...aliases])];
  const remedy = `the valid keys are ${[...other, ...declared.map(({ key }) => key)].join(', ')}`;
  for (const key of Object.keys(map).filter((each) => !known.includes(each)))
    warn(place.report, 'unknownKey', { path: [...place.path, key], reason: 'is not a known key; ignored', remedy });
}

/** Undefined if the item is invalid, which has then been reported. */
function decodeChannel(
  item: JsonRecord,
  place: Place,
  earlier: readonly ChannelSettings[],
): ChannelSettings | undefined {
  const { path, report } = place;
  const [type, second] = TYPE_NAMES.filter((name) => Object.hasOwn(item, name));
  if (type === undefined || second !== undefined) {
    const reason = `must have exactly one of the keys ${TYPE_NAMES.join(', ')}`;
    refuse(report, 'invalidValue', {
      path,
      reason,
      remedy: 'for example {webhook: {url: "https://example.com/hook"}}',
    });
    return undefined;
  }
  warnOfUnknownKeys(item, COMMON, place, [type]);
  warnOfUnknownKeys(item[type], TYPES[type], below(place, type), []);
  const before = report.findings.length;
  const common = COMMON.decode(item, place);
  const target = TYPES[type].decode(item[type], below(place, type));
  if (report.findings.slice(before).some(({ severity }) => severity === 'error')) return undefined;
  if (target === undefined) throw new InvalidValue('has an empty command');
  const position = earlier.filter((channel) => channel.type === type).length + 1;
  const name = common.name ?? (position === 1 ? type : `${type}-${position}`);
  if (earlier.some((channel) => channel.name === name)) throw new InvalidValue(`has two channels named ${name}`);
  // Only what cannot wait until the morning wakes someone.
  const minSeverity = type === 'pagerduty' && (item['min_severity'] ?? null) === null ? 'critical' : common.minSeverity;
  return { ...common, minSeverity, name, type, target } as ChannelSettings;
}

export const channelList = kind({ types: ['list'], isSecret: true }, (value, place): readonly ChannelSettings[] => {
  if (!Array.isArray(value) || !value.every(isRecord)) throw new InvalidValue('must be a list of maps');
  if (value.length > CHANNELS_MAX) throw new InvalidValue(`must have at most ${CHANNELS_MAX} channels`);
  const channels: ChannelSettings[] = [];
  for (const [index, item] of value.entries()) {
    const channel = decodeChannel(item, below(place, String(index)), channels);
    if (channel !== undefined) channels.push(channel);
  }
  return channels;
});
