import { apiClient } from '../api/client.ts';
import { etcdOptionsOf } from '../store/etcd-access.ts';
import { EtcdStore } from '../store/etcd-store.ts';
import type { CtlConfig } from './ctl-config.ts';
import { systemAuthorities } from '../system/trust-store.ts';
import { etcdDcs } from './cluster/etcd-dcs.ts';
import { Refusal } from '../system/refusal.ts';
import type { Session } from './session.ts';
import type { Terminal } from './terminal/terminal.ts';
import { whoAsks } from './cluster/who-asks.ts';

/** Commands end within seconds: no lease of theirs outlives a sleep of the machine, so the process's clock will do. */
const CLOCK = {
  bootMs: () => performance.now(),
  wallAt: () => new Date().toISOString(),
  after(delayMs: number, fire: () => void) {
    const timer = setTimeout(fire, delayMs);
    return () => {
      clearTimeout(timer);
    };
  },
};

export async function realSession(config: CtlConfig, terminal: Terminal, isStrict: boolean): Promise<Session> {
  const options = await etcdOptionsOf(config.etcd, CLOCK, systemAuthorities);
  if (options.endpoints.length === 0)
    throw new Refusal(`etcd3.srv: no SRV record of ${config.etcd.srv ?? ''} names a member of etcd`);
  const store = new EtcdStore(options);
  return {
    terminal,
    dcs: etcdDcs(store, config.namespace),
    callApi: apiClient({ ...config, userAgent: whoAsks() }),
    scope: config.scope,
    ownApiUrl: config.apiUrl,
    isStrict,
  };
}
