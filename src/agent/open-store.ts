// Creates the etcd client from the `etcd3` section.
import { setTimeout as sleep } from 'node:timers/promises';
import type { EtcdConfig, LocalConfig } from '../config/local-config.ts';
import { recordFromJson } from '../core/layout/fields.ts';
import type { JsonRecord } from '../core/basics/json-record.ts';
import { keysBelow } from '../core/layout/keys.ts';
import { decodeDynamicConfig } from '../core/settings/dynamic-config.ts';
import type { Clock } from '../ports/clock.ts';
import type { Log } from '../ports/log.ts';
import { etcdOptionsOf } from '../store/etcd-access.ts';
import { EtcdStore } from '../store/etcd-store.ts';
import { systemAuthorities } from '../system/trust-store.ts';

const AGAIN_MS = 5_000;

/** If only SRV records are configured, waits for them without a time limit. Does not connect yet. */
export async function openStore(etcd: EtcdConfig, clock: Clock, log: Log): Promise<EtcdStore> {
  // A restarted leader cannot wait for a hanging DNS server. The SRV records are added later.
  const srv = etcd.endpoints.length > 0 && !etcd.isFixed ? undefined : etcd.srv;
  for (;;) {
    const options = await etcdOptionsOf({ ...etcd, srv }, clock, systemAuthorities);
    if (options.endpoints.length > 0) return new EtcdStore(options);
    log.log('WARNING', `waiting on etcd: found no SRV records for ${etcd.srv ?? ''}`);
    await sleep(AGAIN_MS);
  }
}

/** Reads /config. Undefined if it is missing or invalid, or if etcd does not respond in time. */
export async function storedConfig(
  store: EtcdStore,
  { storePrefix }: LocalConfig,
  budgetMs: number,
): Promise<JsonRecord | undefined> {
  const { config: key } = keysBelow(storePrefix);
  const answer = await store.range(key, { budgetMs });
  const stored = answer.kind === 'ok' ? answer.keyValues.find((each) => each.key === key) : undefined;
  const document = stored && recordFromJson(stored.value);
  return decodeDynamicConfig(document).rejected ? undefined : document;
}
