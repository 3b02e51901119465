// Access control. Checks the address, the certificate and then the password, in Patroni's order. A file that sets none of them gets `DefaultAccess`.
import type { IncomingMessage } from 'node:http';
import { TLSSocket } from 'node:tls';
import { API_ERRORS } from '../../errors/api.ts';
import type { RuntimeApi } from '../../ports/runtime-api.ts';
import { denied, refusal } from '../security/access.ts';
import { Allowlist } from '../security/allowlist.ts';
import { DefaultAccess } from '../security/default-access.ts';
import { memberHosts } from '../security/member-hosts.ts';
import { type Answer, errorText } from './answer.ts';
import type { JsonObject } from './request-body.ts';
import type { ApiSettings } from '../api-settings.ts';
import type { Endpoint } from '../endpoint.ts';

export interface Denial {
  readonly answer: Answer;
  /** The request is admitted after all if its body passes this check. */
  readonly unless?: (body: JsonObject) => boolean;
}

export class Admission {
  readonly #allowlist = new Allowlist();
  readonly #defaultAccess: DefaultAccess;
  readonly #runtimeApi: RuntimeApi;
  #settings: ApiSettings;

  constructor(runtimeApi: RuntimeApi, settings: ApiSettings) {
    this.#runtimeApi = runtimeApi;
    this.#settings = settings;
    this.#defaultAccess = new DefaultAccess(this.#allowlist, () => runtimeApi.nowMs());
    this.reconfigure(settings);
    runtimeApi.onSnapshot((snapshot) => this.#defaultAccess.look(snapshot));
  }

  reconfigure(settings: ApiSettings): void {
    this.#settings = settings;
    this.#defaultAccess.accept(settings.defaultLogins ?? []);
  }

  /** Checks a request for a guarded route. Undefined if it is allowed. */
  async denial(request: IncomingMessage, endpoint: Endpoint): Promise<Denial | undefined> {
    const { socket, headers } = request;
    const { tls, authentication, secondPassword } = this.#settings;
    const allowed = this.#allowed(endpoint);
    const needsCertificate = (tls?.verifyClient ?? 'none') !== 'none';
    if (allowed === undefined && !needsCertificate && authentication === undefined)
      return this.#defaultDenial(request, endpoint);
    if (allowed !== undefined && !(await this.#allowlist.has(allowed, socket.remoteAddress)))
      return { answer: errorText(403, API_ERRORS.accessDenied()) };
    if (needsCertificate && !hasCertificate(request))
      return { answer: errorText(403, API_ERRORS.certificateRequired()) };
    const answer = refusal(authentication, headers.authorization, secondPassword);
    return answer && { answer };
  }

  async #defaultDenial(request: IncomingMessage, endpoint: Endpoint): Promise<Denial | undefined> {
    const access = this.#defaultAccess;
    if (await access.admits(request, endpoint)) return undefined;
    const answer = denied(API_ERRORS.loginRequired());
    if (!access.expectsUnknownAddress(endpoint)) return { answer };
    return { answer, unless: (body) => access.namesMember(endpoint, body) };
  }

  /** Undefined if all addresses are allowed. */
  #allowed({ isForMembers }: Endpoint): readonly string[] | undefined {
    const { allowlist, allowsMembers } = this.#settings;
    const hosts = (): readonly string[] => memberHosts(this.#runtimeApi.snapshot());
    if (isForMembers === true) return allowlist && [...allowlist, ...hosts()];
    return allowsMembers === true ? [...(allowlist ?? []), ...hosts()] : allowlist;
  }
}

/** Node.js 20 reports a resumed session as authorized even if the client never sent a certificate. */
function hasCertificate({ socket }: IncomingMessage): boolean {
  return socket instanceof TLSSocket && socket.authorized && 'raw' in socket.getPeerCertificate();
}
