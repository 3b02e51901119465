import { resolve } from 'node:path';
import { apiClient, type CallApi } from '../api/client.ts';
import { etcdOptionsOf } from '../store/etcd-access.ts';
import { EtcdStore } from '../store/etcd-store.ts';
import type { Client } from '../client/client.ts';
import type { CtlConfig } from '../client/ctl-config.ts';
import { systemAuthorities } from '../system/trust-store.ts';
import { etcdDcs } from '../client/etcd-dcs.ts';
import { PROCESS_CLOCK } from '../system/process-clock.ts';
import { Refusal } from '../system/refusal.ts';
import type { Session } from './session.ts';
import type { Terminal } from './terminal/terminal.ts';
import { operatorIdentity } from '../client/operator-identity.ts';
import { API_ERRORS } from '../errors/api.ts';
import { CTL_ERRORS } from '../errors/ctl.ts';

export async function realSession(config: CtlConfig, terminal: Terminal, isStrict: boolean): Promise<Session> {
  const client = await realClient(config);
  let lacksLogin = false;
  const callApi: CallApi = async (call) => {
    const reply = await client.callApi(call);
    lacksLogin ||= reply.kind === 'answered' && reply.code === API_ERRORS.loginRequired.code;
    return reply;
  };
  return { ...client, callApi, terminal, isStrict, lacksLogin: () => lacksLogin };
}

export async function realClient(config: CtlConfig): Promise<Client> {
  const options = await etcdOptionsOf(config.etcd, PROCESS_CLOCK, systemAuthorities);
  if (options.endpoints.length === 0) throw new Refusal(CTL_ERRORS.noSrvRecord({ domain: config.etcd.srv ?? '' }));
  const store = new EtcdStore(options);
  return {
    dcs: etcdDcs(store, config.namespace),
    etcd: { options, namespace: config.namespace, isFixed: config.etcd.isFixed },
    callApi: apiClient({ ...config, userAgent: operatorIdentity() }),
    scope: config.scope,
    ownApiUrl: config.apiUrl,
    serverTls: config.serverTls,
    apiCaFile: config.isInsecure ? undefined : config.caFile && resolve(config.caFile),
  };
}
