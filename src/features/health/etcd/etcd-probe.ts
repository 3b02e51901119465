import type { LocalConfig } from '../../../config/local-config.ts';
import { isLoopback } from '../../../config/values/address.ts';
import { isRecord } from '../../../core/basics/json-record.ts';
import type { Clock } from '../../../ports/clock.ts';
import { withMembers } from '../../../store/discovery.ts';
import { etcdOptionsOf } from '../../../store/etcd-access.ts';
import type { EtcdOptions } from '../../../store/etcd-options.ts';
import { Gateway } from '../../../store/gateway.ts';
import { HttpLine } from '../../../store/http-line.ts';
import { listFrom } from '../../../store/json-record.ts';
import { Login } from '../../../store/login.ts';
import { readTls } from '../../../store/tls-material.ts';
import { systemAuthorities } from '../../../system/trust-store.ts';
import { urlHost } from '../../../system/url-host.ts';
import { type ServedCertificate, servedCertificates } from '../facts/served-certificate.ts';
import { EndpointCheck, type EndpointResult } from './endpoint-check.ts';
import type { EtcdHealth } from './etcd-health.ts';

export interface ProbeTarget {
  readonly options: EtcdOptions;
  /** Any key that the credentials may read. It need not exist. */
  readonly key: string;
  /** The endpoints are proxies, so etcd's members must not be contacted directly. */
  readonly isFixed: boolean;
}

/** A probe with the etcd settings of a member's file. */
export async function memberEtcdProbe({ etcd, storePrefix }: LocalConfig, clock: Clock): Promise<EtcdProbe> {
  const options = await etcdOptionsOf(etcd, clock, systemAuthorities);
  return new EtcdProbe({ options, key: storePrefix, isFixed: etcd.isFixed });
}

function isInNetwork(url: string): boolean {
  return URL.canParse(url) && !isLoopback(urlHost(url));
}

/** Checks every etcd member in parallel. Keep one probe for repeated checks, because it reuses its connections. */
export class EtcdProbe {
  readonly #target: ProbeTarget;
  readonly #login: Login;
  readonly #checks = new Map<string, EndpointCheck>();
  /** Kept for the time when no endpoint answers. */
  #members: readonly unknown[] | undefined;

  constructor(target: ProbeTarget) {
    const { username, password = '' } = target.options;
    this.#target = target;
    this.#login = new Login(username === undefined ? undefined : { username, password });
  }

  /** The certificates that the configured endpoints present. Never rejects. */
  certificates(budgetMs: number): Promise<readonly ServedCertificate[]> {
    const { endpoints, tls } = this.#target.options;
    const own = tls && readTls(tls);
    const servers = endpoints.map((url) => [null, url] as const);
    return servedCertificates(servers, budgetMs, own?.kind === 'ok' ? own.context : undefined);
  }

  /** Never rejects. Half of the time is for the configured endpoints, and the rest for the members that they name. */
  async health(budgetMs: number): Promise<EtcdHealth> {
    const { options, isFixed } = this.#target;
    const startMs = options.clock.bootMs();
    const configured = await this.#checkAll(options.endpoints, startMs + budgetMs / 2);
    this.#members = configured.find(({ members }) => members !== undefined)?.members ?? this.#members;
    const reached = configured.map(({ health }) => health.member_id);
    const known = [...new Set(options.endpoints)];
    const others = isFixed ? [] : withMembers(known, this.#members, reached).slice(known.length);
    const results = [...configured, ...(await this.#checkAll(others, startMs + budgetMs))];
    const open = this.#openUrls(results);
    return {
      has_quorum: results.some(({ health }) => health.state === 'healthy'),
      endpoints: results.map(({ health }) => health),
      member_count: this.#members?.filter((member) => isRecord(member) && member['isLearner'] !== true).length ?? null,
      alarms: [...new Set(results.flatMap(({ alarms }) => alarms))],
      ...(open.length > 0 && { open_urls: open }),
    };
  }

  close(): void {
    for (const check of this.#checks.values()) check.close();
  }

  /** etcd lets an anonymous client do everything or nothing, so a read shows that it could write. */
  #openUrls(results: readonly EndpointResult[]): readonly string[] {
    const read = results.flatMap(({ health }) => (health.state === 'healthy' ? [health.url] : []));
    const anonymous = read.filter((url) => url.startsWith('http:') || this.#target.options.tls?.cert === undefined);
    if (!this.#login.isAnonymous || anonymous.length === 0) return [];
    // A client on loopback learns the other addresses from etcd. Those with TLS may need a certificate.
    const advertised = (this.#members ?? [])
      .flatMap((member) => (isRecord(member) ? listFrom(member['clientURLs']) : []))
      .filter((url): url is string => typeof url === 'string' && url.startsWith('http:'));
    return [...new Set([...anonymous, ...advertised])].filter(isInNetwork);
  }

  #checkAll(endpoints: readonly string[], endMs: number): Promise<EndpointResult[]> {
    return Promise.all(endpoints.map((endpoint) => this.#checkOf(endpoint).run(endMs)));
  }

  #checkOf(endpoint: string): EndpointCheck {
    const { options, key } = this.#target;
    const { tls, clock, versionPrefix } = options;
    const check =
      this.#checks.get(endpoint) ??
      new EndpointCheck(new Gateway(new HttpLine(endpoint, tls, clock), this.#login, versionPrefix), clock, key);
    this.#checks.set(endpoint, check);
    return check;
  }
}
