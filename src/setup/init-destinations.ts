// The questions of `kornakctl setup init` about where backups and alerts go.
import { InvalidValue } from '../config/settings/declaration.ts';
import type { JsonRecord } from '../core/basics/json-record.ts';
import { decodeClusterMap } from './cluster-file/read-cluster-file.ts';
import { checkedAnswer } from './init-forms.ts';
import { type Interview, required } from './init-interview.ts';
import { keysOfAnswer, type Location, parseLocation, regionOf } from './init-locations.ts';

type Values = Record<string, string | { readonly secret: string }>;

/** A key of a repository or a channel. */
interface Field {
  readonly question: string;
  readonly secret?: 'line' | 'file';
  /** A field without one is required. */
  readonly fallback?: string;
  readonly suggest?: (values: Values) => string | undefined;
  readonly appliesTo?: (values: Values) => boolean;
}

type Types = Readonly<Record<string, Readonly<Record<string, Field>>>>;

export const PASSPHRASE = 'backup-passphrase';

const ONE_MACHINE_NOTE =
  '  A single machine cannot report its own loss. Set alerts.heartbeat_url in the file to a service that notices it.';

const usesKey = ({ key_type: type }: Values): boolean => type !== 'auto' && type !== 'web-id';

const REPOSITORIES: Types = {
  s3: {
    bucket: { question: 'Bucket' },
    endpoint: { question: 'Endpoint, such as s3.eu-central-1.amazonaws.com' },
    region: {
      question: 'Region, such as eu-central-1',
      suggest: ({ endpoint }) => (typeof endpoint === 'string' ? regionOf(endpoint) : undefined),
    },
    key: { question: 'Access key ID', secret: 'line', appliesTo: usesKey },
    key_secret: { question: 'Secret access key', secret: 'line', appliesTo: usesKey },
  },
  azure: {
    account: { question: 'Storage account' },
    container: { question: 'Container' },
    key: { question: 'Account key', secret: 'line', appliesTo: usesKey },
  },
  gcs: {
    bucket: { question: 'Bucket' },
    key: { question: "File with the service account's JSON key", secret: 'file', appliesTo: usesKey },
  },
  sftp: {
    host: { question: "Server, which must be in the nodes' ssh_known_hosts" },
    user: { question: 'Account' },
    path: { question: 'Directory on the server' },
    key: { question: 'File with the private SSH key', secret: 'file' },
  },
};

const CHANNELS: Types = {
  slack: { url: { question: 'URL of the incoming webhook', secret: 'line' } },
  telegram: { chat_id: { question: 'Chat ID' }, token: { question: 'Bot token', secret: 'line' } },
  smtp: {
    host: { question: 'Mail server' },
    port: { question: 'Port', fallback: '587' },
    from: { question: 'Sender' },
    to: { question: 'Recipients' },
    username: { question: 'User name, if the server needs a login', fallback: '' },
    password: { question: 'Password', secret: 'line', appliesTo: (values) => 'username' in values },
  },
  pagerduty: {
    url: { question: 'URL of the Events API, if it is not that of the US region', fallback: '' },
    routing_key: { question: 'Integration key of the service (Events API v2)', secret: 'line' },
  },
  webhook: { url: { question: 'URL', secret: 'line' } },
};

export async function backup(interview: Interview): Promise<JsonRecord> {
  const choices =
    'the absolute path of a shared directory, an address such as s3://BUCKET/PREFIX, or s3, azure, gcs, sftp, none';
  const answer = interview.flags.backup ?? (await interview.ask(`Backup repository (${choices})`));
  if (/^\/(dev\/(?!shm\/)|\/|$)/.test(answer))
    throw new InvalidValue('give the directory at which every node mounts that storage, such as /mnt/backups');
  const repository = answer.startsWith('/') ? { path: answer } : await typed(answer, REPOSITORIES, choices, interview);
  return repository === undefined ? {} : { backup: { repository, passphrase: { secret: PASSPHRASE } } };
}

export async function alerts(interview: Interview): Promise<JsonRecord> {
  const choices = 'one of the words slack, telegram, smtp, pagerduty, webhook, none';
  const answer = interview.flags.alert ?? (await interview.ask(`Alert channel (${choices})`));
  const channel = await typed(answer, CHANNELS, choices, interview);
  if (channel === undefined) return {};
  if (decodeClusterMap(interview.file).hosts.length === 1) interview.note(ONE_MACHINE_NOTE);
  // PagerDuty takes only critical alerts by default, but a lost machine is a warning, and there is no other channel.
  return { alerts: { channels: [{ ...channel, ...('pagerduty' in channel && { min_severity: 'warning' }) }] } };
}

/** Reads a type or a repository's address, followed by `[,KEY=VALUE]...`. Undefined for `none`. */
async function typed(text: string, types: Types, choices: string, interview: Interview) {
  const [word = '', ...pairs] = text.split(/,\s*(?=\w+=)/);
  const location = types === REPOSITORIES ? parseLocation(word) : undefined;
  const { type, keys } = location ?? { type: word.toLowerCase(), keys: {} };
  if (type === 'none') return undefined;
  const fields = Object.hasOwn(types, type) ? types[type] : undefined;
  if (fields === undefined) throw new InvalidValue(`must be ${choices}`);
  const values = understood(checked(type, keys, {}), word, interview);
  for (const [key = '', value = ''] of pairs.map((pair) => pair.split(/=(.*)/s, 2))) {
    if (fields[key]?.secret !== undefined)
      throw new InvalidValue(`${key} is a secret; leave it out, and init asks for it or names its file`);
    Object.assign(values, valuesIn({ type, key, answer: value }, values, interview));
  }
  return { [type]: await withMissingKeys(values, type, fields, interview) };
}

async function withMissingKeys(
  given: Values,
  type: string,
  fields: Types[string],
  interview: Interview,
): Promise<Values> {
  const values = { ...given };
  for (const [key, field] of Object.entries(fields)) {
    if (key in values || field.appliesTo?.(values) === false) continue;
    const question = `  ${field.question}`;
    if (field.secret === undefined) {
      await interview.untilValid(async () => {
        const answer = await interview.ask(question, field.fallback ?? field.suggest?.(values));
        if (field.fallback === undefined) required(answer, key);
        Object.assign(values, valuesIn({ type, key, answer }, values, interview));
      });
    } else {
      const secret = `${type}-${key.replace('_', '-')}`;
      const check = (value: string): string => checkedAnswer(type, key, value, values);
      await interview.untilValid(() => interview.askSecret(secret, question, field.secret === 'file', check));
      values[key] = { secret };
    }
  }
  return values;
}

function valuesIn(
  { type, key, answer }: Record<'type' | 'key' | 'answer', string>,
  known: Values,
  interview: Interview,
): Values {
  return understood(checked(type, keysOfAnswer(type, key, answer, known['bucket']), known), answer, interview);
}

function checked(type: string, keys: Location['keys'], known: Values): Location['keys'] {
  return Object.fromEntries(
    Object.entries(keys).map(([key, value]) => [key, value && checkedAnswer(type, key, value, known)]),
  );
}

/** Drops the empty keys, and shows the others unless they only repeat the answer. */
function understood(keys: Location['keys'], answer: string, { note }: Interview): Values {
  const entries = Object.entries(keys).flatMap(([key, value]) => (value ? [[key, value] as const] : []));
  if (entries.some(([, value]) => value !== answer))
    note(`  Using ${entries.map((entry) => entry.join(' ')).join(', ')}`);
  return Object.fromEntries(entries);
}
