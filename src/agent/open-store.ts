// Opens the store that the section etcd3 describes.
import { setTimeout as sleep } from 'node:timers/promises';
import type { EtcdConfig, LocalConfig } from '../config/local-config.ts';
import { recordFromJson } from '../core/layout/fields.ts';
import type { JsonRecord } from '../core/model/json-record.ts';
import { keysBelow } from '../core/layout/keys.ts';
import { decodeDynamicConfig } from '../core/settings/dynamic-config.ts';
import type { Clock } from '../ports/clock.ts';
import type { Log } from '../ports/log.ts';
import { etcdOptionsOf } from '../store/etcd-access.ts';
import { EtcdStore } from '../store/etcd-store.ts';
import { systemAuthorities } from '../system/trust-store.ts';

const AGAIN_MS = 5_000;

/** Where only SRV records name members it waits for those, as long as it takes. Connects to nothing yet. */
export async function openStore(etcd: EtcdConfig, clock: Clock, log: Log): Promise<EtcdStore> {
  // A leader's agent that starts anew has no time for a name service that hangs; the records are added afterwards.
  const srv = etcd.endpoints.length > 0 && !etcd.isFixed ? undefined : etcd.srv;
  for (;;) {
    const options = await etcdOptionsOf({ ...etcd, srv }, clock, systemAuthorities);
    if (options.endpoints.length > 0) return new EtcdStore(options);
    log.log('WARNING', `waiting on etcd: no SRV record of ${etcd.srv ?? ''} names a member`);
    await sleep(AGAIN_MS);
  }
}

/** /config; undefined: there is none that can be used, or no answer in time. */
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
