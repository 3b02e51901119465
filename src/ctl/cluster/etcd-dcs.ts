import { compactJson } from '../../core/layout/compact-json.ts';
import { decodeCluster, type StoredKey } from '../../core/layout/decode-cluster.ts';
import { encodeFailover } from '../../core/layout/failover-key.ts';
import { journalEntries } from '../../core/layout/journal.ts';
import { type Keys, keysFor } from '../../core/layout/keys.ts';
import { AuditTrail } from '../../store/audit-trail.ts';
import type { EtcdStore } from '../../store/etcd-store.ts';
import { Refusal } from '../../system/refusal.ts';
import type { ClusterReading, Dcs } from '../session.ts';
import { whoAsks } from './who-asks.ts';

const BUDGET_MS = 5_000;
const RECORD_MAX = 400;

type Outcome = Awaited<ReturnType<EtcdStore['txn']>>;

export function etcdDcs(store: Pick<EtcdStore, 'range' | 'txn'>, namespace: string): Dcs {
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
      if (answer.kind === 'unanswered') throw new Refusal(`etcd does not answer: ${answer.why}`);
      return readingOf(answer.keyValues, answer.revision, keys);
    },
    async writeConfig(cluster, config, revision) {
      const outcome = await write(keysFor(namespace, cluster).config, compactJson(config), revision);
      const conflict = 'Config modification aborted due to concurrent changes';
      if (outcome.kind !== 'done') throw new Refusal(whyNot(outcome, 'config', conflict));
    },
    async writeFailover(cluster, request, revision) {
      const outcome = await write(keysFor(namespace, cluster).failover, encodeFailover(request), revision);
      const conflict = 'somebody else changed the failover key at the same time';
      if (outcome.kind !== 'done') throw new Refusal(whyNot(outcome, 'failover', conflict));
    },
    async writeRolling(cluster, record, revision) {
      const outcome = await write(keysFor(namespace, cluster).rolling, record && compactJson(record), revision);
      if (outcome.kind === 'done') return outcome.revision;
      throw new Refusal(whyNot(outcome, 'rolling', 'another kornakctl has taken the rolling restart over'));
    },
    async remove(cluster, { leader }) {
      const { prefix, leader: key } = keysFor(namespace, cluster);
      const compares = [{ target: 'mod', key, revision: leader?.term ?? 0 } as const];
      const outcome = await store.txn(
        { compares, success: [{ kind: 'deletePrefix', prefix }] },
        { budgetMs: BUDGET_MS },
      );
      if (outcome.kind === 'unknown') throw new Refusal(`it is unknown whether the keys were removed: ${outcome.why}`);
      if (outcome.kind !== 'done')
        throw new Refusal(
          `nothing was removed: ${'why' in outcome ? outcome.why : 'the leader has changed meanwhile'}`,
        );
    },
    record: (cluster, text) =>
      new AuditTrail(store, keysFor(namespace, cluster).audit).add({
        kind: 'request.answered',
        member: 'kornakctl',
        wallAt: new Date().toISOString(),
        text: text.slice(0, RECORD_MAX),
        evidence: { claims: whoAsks() },
      }),
  };
}

function readingOf(stored: readonly StoredKey[], revision: number, keys: Keys): ClusterReading {
  const view = decodeCluster(stored, revision, keys);
  return {
    view,
    config: view.config.raw,
    nested: stored.flatMap(({ key }) => /^.+(?=\/initialize$)/.exec(key.slice(keys.prefix.length)) ?? []),
    events: () => journalEntries(keys.events, stored),
    audit: () => journalEntries(keys.audit, stored),
    rolling: stored.find(({ key }) => key === keys.rolling),
  };
}

function whyNot(outcome: Outcome, key: string, conflict: string): string {
  if (!('why' in outcome)) return conflict;
  const what = outcome.kind === 'unknown' ? `it is unknown whether the ${key} key was written` : 'nothing was written';
  return `${what}: ${outcome.why}`;
}
