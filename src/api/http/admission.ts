// Who may ask: by address, by certificate, by password, in the order of the contract.
import type { IncomingMessage } from 'node:http';
import { TLSSocket } from 'node:tls';
import type { RuntimeApi } from '../../ports/runtime-api.ts';
import { refusal } from '../security/access.ts';
import { Allowlist } from '../security/allowlist.ts';
import { type Answer, text } from './answer.ts';
import type { ApiSettings } from '../api-settings.ts';
import type { Endpoint } from '../endpoint.ts';

export class Admission {
  readonly #allowlist = new Allowlist();
  readonly #runtimeApi: RuntimeApi;
  readonly #settings: () => ApiSettings;

  constructor(runtimeApi: RuntimeApi, settings: () => ApiSettings) {
    this.#runtimeApi = runtimeApi;
    this.#settings = settings;
  }

  /** For what changes something. undefined: the request may go on. */
  async refusal({ socket, headers }: IncomingMessage, endpoint: Endpoint): Promise<Answer | undefined> {
    const { tls, authentication } = this.#settings();
    const allowed = this.#allowed(endpoint);
    if (allowed !== undefined && !(await this.#allowlist.has(allowed, socket.remoteAddress)))
      return text(403, 'Access is denied');
    // Node.js 20 calls a resumed session authorized even where no certificate was ever shown.
    const isKnown = socket instanceof TLSSocket && socket.authorized && 'raw' in socket.getPeerCertificate();
    if ((tls?.verifyClient ?? 'none') !== 'none' && !isKnown) return text(403, 'client certificate required');
    return refusal(authentication, headers.authorization);
  }

  /** undefined: everybody. */
  #allowed({ isForMembers }: Endpoint): readonly string[] | undefined {
    const { allowlist, allowsMembers } = this.#settings();
    if (isForMembers === true) return allowlist && [...allowlist, ...this.#memberHosts()];
    return allowsMembers === true ? [...(allowlist ?? []), ...this.#memberHosts()] : allowlist;
  }

  /** While the store is away, an agent that has just started knows only whom it has promised something. */
  #memberHosts(): readonly string[] {
    const { lastCluster, observation } = this.#runtimeApi.snapshot() ?? {};
    const granted = observation?.grant.kind === 'given' ? [observation.grant.connUrl] : [];
    const urls = lastCluster?.view.members.map(({ data }) => data.apiUrl) ?? granted;
    return urls.flatMap((url = '') => (URL.canParse(url) ? new URL(url).hostname.replaceAll(/[[\]]/g, '') : []));
  }
}
