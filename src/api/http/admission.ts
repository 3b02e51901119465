// Access control. Checks the address, the certificate and then the password, in Patroni's order.
import type { IncomingMessage } from 'node:http';
import { TLSSocket } from 'node:tls';
import { API_ERRORS } from '../../errors/api.ts';
import type { RuntimeApi } from '../../ports/runtime-api.ts';
import { refusal } from '../security/access.ts';
import { Allowlist } from '../security/allowlist.ts';
import { type Answer, errorText } from './answer.ts';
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

  /** Checks a modifying request. Returns the refusal, or undefined if the request is allowed. */
  async refusal({ socket, headers }: IncomingMessage, endpoint: Endpoint): Promise<Answer | undefined> {
    const { tls, authentication, secondPassword } = this.#settings();
    const allowed = this.#allowed(endpoint);
    if (allowed !== undefined && !(await this.#allowlist.has(allowed, socket.remoteAddress)))
      return errorText(403, API_ERRORS.accessDenied());
    // Node.js 20 reports a resumed session as authorized even if the client never sent a certificate.
    const isKnown = socket instanceof TLSSocket && socket.authorized && 'raw' in socket.getPeerCertificate();
    if ((tls?.verifyClient ?? 'none') !== 'none' && !isKnown) return errorText(403, API_ERRORS.certificateRequired());
    return refusal(authentication, headers.authorization, secondPassword);
  }

  /** Undefined if all addresses are allowed. */
  #allowed({ isForMembers }: Endpoint): readonly string[] | undefined {
    const { allowlist, allowsMembers } = this.#settings();
    if (isForMembers === true) return allowlist && [...allowlist, ...this.#memberHosts()];
    return allowsMembers === true ? [...(allowlist ?? []), ...this.#memberHosts()] : allowlist;
  }

  /** While etcd is unreachable, a newly started agent knows only the leader that holds its failsafe grant. */
  #memberHosts(): readonly string[] {
    const { lastCluster, observation } = this.#runtimeApi.snapshot() ?? {};
    const granted = observation?.grant.kind === 'given' ? [observation.grant.connUrl] : [];
    const urls = lastCluster?.view.members.map(({ data }) => data.apiUrl) ?? granted;
    return urls.flatMap((url = '') => (URL.canParse(url) ? new URL(url).hostname.replaceAll(/[[\]]/g, '') : []));
  }
}
