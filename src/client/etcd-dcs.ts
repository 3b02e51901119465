import { operatorPermission } from '../core/layout/alone-key.ts';
import { compactJson } from '../core/layout/compact-json.ts';
import { decodeCluster, type StoredKey } from '../core/layout/decode-cluster.ts';
import { encodeFailover } from '../core/layout/failover-key.ts';
import { journalEntries } from '../core/layout/journal.ts';
import { type Keys, keysFor } from '../core/layout/keys.ts';
import { AuditTrail } from '../store/audit-trail.ts';
import type { EtcdStore } from '../store/etcd-store.ts';
import { Refusal } from '../system/refusal.ts';
import type { ClusterReading, Dcs } from './client.ts';
import { operatorIdentity, operatorOrigin } from './operator-identity.ts';
import { ALONE_ERRORS } from '../errors/alone.ts';
import type { Problem } from '../errors/problem.ts';
import { CTL_ERRORS } from '../errors/ctl.ts';
import { operationsOf } from '../core/operations/record.ts';
import type { Store, Txn } from '../ports/store.ts';
import { PROCESS_CLOCK } from '../system/process-clock.ts';
import { Operations } from './record/operations.ts';
import type { Origin } from './record/owner.ts';
import type { SwitchWrite } from '../core/cluster-switch/steps.ts';
import { encodeClusterSwitch } from '../core/layout/cluster-switch-key.ts';
import { encodeSlotRecord } from '../core/layout/slots-key.ts';
import { REPLICATION_ERRORS } from '../errors/replication.ts';
import type { ClusterView } from '../core/model/cluster.ts';

const BUDGET_MS = 5_000;
const RECORD_MAX = 400;
/** A key that identifies a cluster, relative to the namespace. A cluster name may contain slashes. */
const CLUSTER_KEY = /^(?!.*\/kornak\/features\/)(.+?)\/(?:initialize|config|members\/[^/]+)$/;

type Outcome = Awaited<ReturnType<EtcdStore['txn']>>;

export function etcdDcs(store: Pick<EtcdStore, keyof Store>, namespace: string, origin?: Origin): Dcs {
  const write = (key: string, value: string | undefined, revision: number): Promise<Outcome> =>
    store.txn(
      {
        compares: [{ target: 'mod', key, revision }],
        success: [value === undefined ? { kind: 'delete', key } : { kind: 'put', key, value }],
      },
      { budgetMs: BUDGET_MS },
    );
  return {
    async read(cluster) {
      const keys = keysFor(namespace, cluster);
      const answer = await store.range(keys.prefix, { budgetMs: BUDGET_MS });
      if (answer.kind === 'unanswered') throw new Refusal(CTL_ERRORS.etcdUnreachable({ detail: answer.why }));
      return readingOf(answer.keyValues, answer.revision, keys);
    },
    clusters: () => clusterNames(store, namespace),
    async writeConfig(cluster, config, revision) {
      const outcome = await write(keysFor(namespace, cluster).config, compactJson(config), revision);
      if (outcome.kind !== 'done') throw writeRefusal(outcome, 'write the configuration', CTL_ERRORS.configConflict());
    },
    async writeFailover(cluster, request, revision) {
      const outcome = await write(keysFor(namespace, cluster).failover, encodeFailover(request), revision);
      if (outcome.kind !== 'done') throw writeRefusal(outcome, 'write the failover key', CTL_ERRORS.failoverConflict());
    },
    async writeSlotRecord(cluster, record, revision) {
      const outcome = await write(keysFor(namespace, cluster).slots, encodeSlotRecord(record), revision);
      if (outcome.kind !== 'done')
        throw writeRefusal(outcome, 'accept the gap', REPLICATION_ERRORS.slotRecordConflict());
    },
    permitAlone(cluster, leader, { sync }) {
      const txn = operatorPermission(keysFor(namespace, cluster), leader, sync.revision);
      return commit(store, txn, 'write the permission', ALONE_ERRORS.conflict());
    },
    writeSwitch: (cluster, change) =>
      commit(
        store,
        switchTxn(keysFor(namespace, cluster), change),
        'record the switchover',
        CTL_ERRORS.configConflict(),
      ),
    remove: (cluster, seen) =>
      commit(store, removalTxn(keysFor(namespace, cluster), seen), 'remove the cluster', CTL_ERRORS.removeConflict()),
    operations: (cluster) =>
      new Operations(store, keysFor(namespace, cluster), PROCESS_CLOCK, origin ?? operatorOrigin()),
    record: (cluster, text, caller = operatorIdentity()) =>
      new AuditTrail(store, keysFor(namespace, cluster).audit).add({
        kind: 'request.answered',
        member: 'kornakctl',
        wallAt: new Date().toISOString(),
        text: text.slice(0, RECORD_MAX),
        evidence: { claims: caller },
      }),
  };
}

async function commit(store: Pick<EtcdStore, 'txn'>, txn: Txn, change: string, conflict: Problem): Promise<void> {
  const outcome = await store.txn(txn, { budgetMs: BUDGET_MS });
  if (outcome.kind !== 'done') throw writeRefusal(outcome, change, conflict);
}

async function clusterNames(
  store: Pick<EtcdStore, 'range'>,
  namespace: string,
): Promise<readonly string[] | undefined> {
  const { prefix } = keysFor(namespace, '');
  const answer = await store.range(prefix, { budgetMs: BUDGET_MS, isKeysOnly: true });
  if (answer.kind === 'unanswered') return undefined;
  const names = answer.keyValues.flatMap(({ key }) => CLUSTER_KEY.exec(key.slice(prefix.length))?.[1] ?? []);
  return [...new Set(names)].toSorted();
}

function removalTxn(keys: Keys, { leader }: ClusterView): Txn {
  return {
    compares: [{ target: 'mod', key: keys.leader, revision: leader?.term ?? 0 }],
    success: [{ kind: 'deletePrefix', prefix: keys.prefix }],
  };
}

function switchTxn(keys: Keys, { view, record, config }: SwitchWrite): Txn {
  return {
    compares: [
      { target: 'mod', key: keys.clusterSwitch, revision: view.clusterSwitch?.revision ?? 0 },
      { target: 'mod', key: keys.config, revision: view.config.revision },
      { target: 'mod', key: keys.leader, revision: view.leader?.term ?? 0 },
      { target: 'mod', key: keys.term, revision: view.term.revision },
    ],
    success: [
      { kind: 'put', key: keys.clusterSwitch, value: encodeClusterSwitch(record) },
      { kind: 'put', key: keys.config, value: compactJson(config) },
    ],
  };
}

function readingOf(stored: readonly StoredKey[], revision: number, keys: Keys): ClusterReading {
  const view = decodeCluster(stored, revision, keys);
  return {
    view,
    isAbsent: stored.length === 0,
    config: view.config.raw,
    nested: stored.flatMap(({ key }) => /^.+(?=\/initialize$)/.exec(key.slice(keys.prefix.length)) ?? []),
    events: () => journalEntries(keys.events, stored),
    audit: () => journalEntries(keys.audit, stored),
    featureEvents: () => journalEntries(keys.featureEvents, stored),
    featureKeys(feature) {
      const root = `${keys.features}/${feature}/`;
      return stored.flatMap((it) => (it.key.startsWith(root) ? [{ ...it, key: it.key.slice(root.length) }] : []));
    },
    operations: () => operationsOf(stored, keys),
  };
}

export function writeRefusal(outcome: Outcome, change: string, conflict: Problem): Refusal {
  if (!('why' in outcome)) return new Refusal(conflict);
  const error = outcome.kind === 'unknown' ? CTL_ERRORS.writeUnknown : CTL_ERRORS.writeFailed;
  return new Refusal(error({ change, detail: outcome.why }));
}
