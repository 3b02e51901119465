// What the steps of a migration read and write: the keys in etcd v3, and Patroni's REST API.
import { type CallApi, httpUrlFrom, withPath } from '../../api/client.ts';
import { failureDetail } from '../../client/call-member.ts';
import type { Observer } from '../../client/client.ts';
import { writeRefusal } from '../../client/etcd-dcs.ts';
import type { Operations } from '../../client/record/operations.ts';
import { parseJson } from '../../core/layout/compact-json.ts';
import { decodeCluster } from '../../core/layout/decode-cluster.ts';
import type { Keys } from '../../core/layout/keys.ts';
import { encodeMigration } from '../../core/layout/migration-key.ts';
import type { ClusterView } from '../../core/model/cluster.ts';
import type { JsonRecord } from '../../core/basics/json-record.ts';
import type { Migration } from '../../core/model/migration.ts';
import { operationKeys } from '../../core/operations/record.ts';
import { CTL_ERRORS } from '../../errors/ctl.ts';
import { MIGRATE_ERRORS } from '../../errors/features/migrate.ts';
import type { Compare, Op, Store } from '../../ports/store.ts';
import { Refusal } from '../../system/refusal.ts';

export interface MigrationAccess {
  readonly scope: string;
  readonly keys: Keys;
  readonly store: Pick<Store, 'range' | 'txn'>;
  /** With the credentials of the members' REST API. */
  readonly callApi: CallApi;
  readonly observer: Observer;
  readonly operations: Operations;
}

export interface Target {
  readonly view: ClusterView;
  /** The names of all keys of the cluster, except the records of operations. */
  readonly stored: readonly string[];
}

const ETCD_MS = 5_000;
const CALL_MS = 15_000;
const POLL_MS = 500;

export async function readTarget({ store, keys }: MigrationAccess): Promise<Target> {
  const answer = await store.range(keys.prefix, { budgetMs: ETCD_MS });
  if (answer.kind !== 'ok') throw new Refusal(CTL_ERRORS.etcdUnreachable({ detail: answer.why }));
  const records = Object.values<string>({ ...operationKeys(keys) });
  return {
    view: decodeCluster(answer.keyValues, answer.revision, keys),
    stored: answer.keyValues.map(({ key }) => key).filter((key) => !records.some((prefix) => key.startsWith(prefix))),
  };
}

/** Writes the record if it still has `revision`, and returns its new revision. After an unknown outcome, the step is run again. */
export async function writeMigration(
  { store, keys }: MigrationAccess,
  migration: Migration,
  {
    revision,
    compares = [],
    ops = [],
  }: { readonly revision: number; readonly compares?: readonly Compare[]; readonly ops?: readonly Op[] },
): Promise<number> {
  const key = keys.migration;
  const outcome = await store.txn(
    {
      compares: [{ target: 'mod', key, revision }, ...compares],
      success: [{ kind: 'put', key, value: encodeMigration(migration) }, ...ops],
    },
    { budgetMs: ETCD_MS },
  );
  if (outcome.kind !== 'done') throw writeRefusal(outcome, 'record the migration', MIGRATE_ERRORS.conflict());
  return outcome.revision;
}

/** Shows a step in `kornakctl operations`. It is the migration's own key that keeps steps from overlapping. */
export function recordedStep<Result>(
  { operations }: MigrationAccess,
  detail: 'start' | 'finish' | 'abort',
  work: () => Promise<Result>,
): Promise<Result> {
  return operations.run({ kind: 'migration', detail, withoutEtcd: 'continue' }, async (operation) => {
    await operation.passPointOfNoReturn();
    return work();
  });
}

/** A GET request, or a PATCH request if there is a body. Returns the parsed response. */
export async function callPatroni(
  { callApi }: MigrationAccess,
  apiUrl: string,
  path: string,
  body?: JsonRecord,
): Promise<unknown> {
  const method = body === undefined ? 'GET' : 'PATCH';
  const address = httpUrlFrom(apiUrl)?.origin ?? apiUrl;
  const reply = await callApi({ method, url: withPath(apiUrl, path) ?? apiUrl, body, budgetMs: CALL_MS });
  const failure = (detail: string): Refusal =>
    new Refusal(MIGRATE_ERRORS.requestFailed({ request: `${method} ${path}`, address, detail }));
  if (reply.kind !== 'answered') throw failure(failureDetail(reply));
  const { status } = reply;
  if (status === 401 || status === 403) throw new Refusal(MIGRATE_ERRORS.accessDenied({ address, status }));
  if (status !== 200) throw failure(`status ${status}`);
  const parsed = parseJson(reply.body);
  if (parsed === undefined) throw failure('the response is not JSON');
  return parsed.value;
}

/** Polls until nothing is awaited. Returns what is still awaited at the deadline, or an empty text. */
export async function waitFor(
  { observer }: MigrationAccess,
  withinMs: number,
  findAwaited: () => Promise<readonly string[]>,
): Promise<string> {
  const endMs = observer.now().getTime() + withinMs;
  try {
    for (;;) {
      const awaited = (await findAwaited()).join(', ');
      if (awaited === '' || observer.now().getTime() >= endMs) return awaited;
      observer.progress(`waiting for ${awaited}`);
      await observer.sleep(POLL_MS);
    }
  } finally {
    observer.progress(undefined);
  }
}
