// Finds the errors of subscriptions' workers in the server's log. PostgreSQL keeps them nowhere else.
import { ERROR_LABEL } from '../../../postgres/access/logs/catalogs.ts';
import { collectorFile, type LogFile, readRange, stderrFile } from '../../../postgres/access/logs/log-files.ts';
import { messagesIn } from '../../../postgres/access/logs/log-messages.ts';
import { logSize } from '../../../postgres/access/logs/server-log.ts';
import type { LocalMember } from '../../feature.ts';
import type { SubscriptionReading } from './failing-subscriptions.ts';
import { safeErrorText } from './safe-error-text.ts';

type Subscription = Pick<SubscriptionReading, 'oid' | 'name'>;

const CHUNK_BYTES = 65_536;
const CHUNKS = 16;
const EXITS_MAX = 40;
const ERROR_LENGTH_MAX = 300;
/** The postmaster logs the end of a failed worker. The worker's type is not translated. */
const FAILED_WORKER = /logical replication [a-z ]{0,40}worker\W{1,6}\(PID:? (\d+)\)/g;
const RECORD_START = { stderr: /\n(?!\t)/, jsonlog: /\n/, csvlog: /\n(?=\d{4}-\d\d-\d\d )/ };
const WITHHELD = "its error may quote data, so see PostgreSQL's log";
/** Fixed texts from anywhere in a message: first what has failed, then why. */
const PHRASES = [
  'could not connect to the publisher',
  'could not start WAL streaming',
  'could not receive data from WAL stream',
  'could not create replication slot',
  'could not start initial contents copy',
  'terminating logical replication worker due to timeout',
  'could not find free replication state slot',
  'Connection refused',
  'No route to host',
  'timed out',
  'timeout expired',
  'could not translate host name',
  'password authentication failed',
  'password is required',
  'no pg_hba.conf entry',
  'certificate verify failed',
  'server closed the connection unexpectedly',
  'max_wal_senders',
  'all replication slots are in use',
  'has already been removed',
  'is active for PID',
  'does not exist',
  'permission denied',
  'out of range',
  'numeric field overflow',
  'invalid byte sequence',
  'deadlock detected',
  'out of memory',
  'No space left on device',
  'temp_file_limit',
];

/** By the subscription's OID. Never rejects. */
export async function subscriptionErrors(
  { dataDir, stateDir }: Pick<LocalMember, 'dataDir' | 'stateDir'>,
  subscriptions: readonly Subscription[],
): Promise<ReadonlyMap<number, string>> {
  const { path, format } = (await collectorFile(dataDir)) ?? stderrFile(stateDir);
  const size = await logSize(path);
  let text = '';
  for (let from = Math.max(0, size - CHUNKS * CHUNK_BYTES); from < size; from += CHUNK_BYTES)
    text += await readRange(path, from, Math.min(size, from + CHUNK_BYTES));
  return errorsIn(text, format, subscriptions);
}

/** A worker's lines share its process ID, and name its subscription when it starts, or its origin when it fails. */
export function errorsIn(
  text: string,
  format: LogFile['format'],
  subscriptions: readonly Subscription[],
): ReadonlyMap<number, string> {
  const records = text.split(RECORD_START[format]);
  const errors = new Map<number, string>();
  for (const [, pid = ''] of [...text.matchAll(FAILED_WORKER)].slice(-EXITS_MAX)) {
    const mentionsPid = new RegExp(String.raw`(?<![\w./])${pid}(?![\w./])`);
    const own = records.filter((record) => record.includes(pid) && mentionsPid.test(record));
    const error = own
      .flatMap((record) => messagesIn(record, format))
      .findLast(({ severity }) => ERROR_LABEL.test(severity));
    const owner = ownerOf(own.join('\n'), subscriptions);
    if (error !== undefined && owner !== undefined) errors.set(owner.oid, knownParts(error.text));
  }
  return errors;
}

function ownerOf(lines: string, subscriptions: readonly Subscription[]): Subscription | undefined {
  return (
    subscriptions.find(({ oid }) => new RegExp(String.raw`\bpg_${oid}\b`).test(lines)) ??
    subscriptions.find(({ name }) => [`"${name}"`, `"${name}\\"`].some((quoted) => lines.includes(quoted))) ??
    (subscriptions.length === 1 ? subscriptions[0] : undefined)
  );
}

/** The known parts of an error. Any other text can hold a row's values, as in a trigger's exception, or parts of the connection string. */
function knownParts(message: string): string {
  const start = safeErrorText(message);
  const parts = start === undefined ? PHRASES.filter((phrase) => message.includes(phrase)) : [start];
  return parts.length === 0 ? WITHHELD : parts.join(': ').slice(0, ERROR_LENGTH_MAX);
}
