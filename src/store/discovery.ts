// Finds etcd members beyond the configured ones, from SRV records and from etcd's member list.
import { getServers, Resolver } from 'node:dns/promises';
import type { EtcdOptions } from './etcd-options.ts';
import { HttpLine } from './http-line.ts';
import { isRecord, type JsonRecord } from '../core/basics/json-record.ts';

export interface SrvQuestion extends Pick<EtcdOptions, 'tls' | 'clock'> {
  readonly domain: string;
  readonly suffix?: string | undefined;
  /** Name servers to use instead of the system's. */
  readonly servers?: readonly string[];
}

/** In Patroni's order. The first service that has records is used. */
const SERVICES = ['etcd-client-ssl', 'etcd-client', 'etcd-ssl', 'etcd', 'etcd-server-ssl', 'etcd-server'];
const ANSWER_MS = 2_000;
const ENDPOINTS_MAX = 16;

/** Returns an empty list if there are no records or DNS does not answer. */
export async function srvEndpoints(question: SrvQuestion): Promise<readonly string[]> {
  const { domain, suffix, servers = getServers() } = question;
  const resolver = new Resolver({ timeout: ANSWER_MS, tries: 1 });
  resolver.setServers(servers);
  const names = SERVICES.map((service) => `_${service}${suffix === undefined ? '' : `-${suffix}`}._tcp.${domain}`);
  const answers = names.map((name) => resolver.resolveSrv(name).catch(() => []));
  let at = 0;
  while ((await answers[at])?.length === 0) at += 1;
  const service = SERVICES[at] ?? '';
  const urls = ((await answers[at]) ?? [])
    .toSorted((a, b) => a.priority - b.priority)
    .map(({ name, port }) => `${service.endsWith('-ssl') ? 'https' : 'http'}://${name}:${port}`)
    .filter(isEndpoint)
    .slice(0, ENDPOINTS_MAX);
  if (!service.includes('-server')) return urls;
  const discovered = await Promise.all(urls.map((url) => askPeerPort(url, question)));
  return discovered.find((endpoints) => endpoints.length > 0) ?? [];
}

/** etcd's peer port also lists the members' client URLs. */
async function askPeerPort(url: string, { tls, clock }: SrvQuestion): Promise<readonly string[]> {
  const line = new HttpLine(url, tls, clock);
  try {
    const answer = await line.exchange(
      { method: 'GET', path: '/members', body: '', headers: {} },
      clock.bootMs() + ANSWER_MS,
    );
    return answer.kind === 'answered' ? clientUrls(JSON.parse(answer.body)).flat() : [];
  } catch {
    return [];
  } finally {
    line.close();
  }
}

/**
 * `known`, followed by an address for each of etcd's `members` whose ID is not in `reached`. A member that already answers
 * under another name is not added twice. An address is left out if it uses another protocol, or if it is a loopback address
 * that would mean the wrong machine here.
 */
export function withMembers(
  known: readonly string[],
  members: unknown,
  reached: readonly unknown[],
): readonly string[] {
  const others = listOf(members).filter((member) => !reached.includes(member['ID']));
  const isLocal = (url: string): boolean => /^(localhost|127\.[\d.]+|0\.0\.0\.0|\[::1?\])$/.test(new URL(url).hostname);
  const fits = (url: string): boolean =>
    known.some((one) => new URL(one).protocol === new URL(url).protocol && (isLocal(one) || !isLocal(url)));
  return [...new Set([...known, ...clientUrls(others).flatMap((urls) => urls.find(fits) ?? [])])];
}

/** Whether `id` is that of one of etcd's `members`. */
export function isListed(members: unknown, id: unknown): boolean {
  return listOf(members).some((member) => member['ID'] === id);
}

function listOf(members: unknown): readonly JsonRecord[] {
  return (Array.isArray(members) ? members : []).filter(isRecord);
}

function clientUrls(members: unknown): readonly (readonly string[])[] {
  return listOf(members)
    .filter((member) => member['isLearner'] !== true)
    .slice(0, ENDPOINTS_MAX)
    .map(({ clientURLs: urls }) => (Array.isArray(urls) ? urls.filter(isEndpoint) : []));
}

function isEndpoint(url: unknown): url is string {
  return typeof url === 'string' && /^https?:/.test(url) && URL.canParse(url);
}
