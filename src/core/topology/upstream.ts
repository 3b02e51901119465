import { withoutBrackets } from '../basics/host-brackets.ts';
import type { Upstream } from '../model/local-postgres.ts';
import { memoized } from '../basics/memoized.ts';

const DEFAULT_PORT = 5432;
const PORT_MAX = 65_535;
const parsed = memoized(parse);

/**
 * Host and port of a `postgres://HOST:PORT/DB` URL, without the brackets of an IPv6 host. The URL comes from etcd and
 * is untrusted, and the result is written to PostgreSQL's configuration, so anything invalid gives undefined.
 */
export function upstreamOf(connUrl: string | undefined): Upstream | undefined {
  return connUrl === undefined ? undefined : parsed(connUrl);
}

function parse(connUrl: string): Upstream | undefined {
  const match = /^postgres(?:ql)?:\/\/(?:[^@/]*@)?(\[[\w:.%]+\]|[^\s\p{C}:/?'"\\@,]+)(?::(\d{1,5}))?(?:[/?]|$)/u.exec(
    connUrl,
  );
  const host = match?.[1];
  if (host === undefined) return undefined;
  const port = match?.[2] === undefined ? DEFAULT_PORT : Number(match[2]);
  if (port < 1 || port > PORT_MAX) return undefined;
  return { host: withoutBrackets(host), port };
}

export function sameUpstream(a: Upstream | undefined, b: Upstream | undefined): boolean {
  return a?.host === b?.host && a?.port === b?.port && a?.ports?.join() === b?.ports?.join();
}

/** One address for each listed host. */
export function serversOf({ host: hosts, port, ports }: Upstream): readonly Upstream[] {
  return hosts.split(',').map((host, at) => ({ host, port: ports?.[at] ?? port }));
}

/** The value of libpq's keyword `port`. */
export function portText({ port, ports }: Upstream): string {
  return ports?.join() ?? String(port);
}

export function upstreamText(upstream: Upstream): string {
  return `${upstream.host}:${portText(upstream)}`;
}
