import { isIPv6 } from 'node:net';
import { withBrackets, withoutBrackets } from '../../core/basics/host-brackets.ts';

export interface HostPort {
  /** An IPv6 address has no brackets. */
  readonly host: string;
  readonly port: number;
}

const PORT_MAX = 65_535;

function portFromText(text: string): number | undefined {
  const port = /^[0-9]{1,5}$/.test(text.trim()) ? Number(text) : 0;
  return port >= 1 && port <= PORT_MAX ? port : undefined;
}

/** Splits at the last colon, as Patroni does. `defaultPort` applies if there is no colon, or only an address in brackets. */
function splitPort(text: string, defaultPort?: number): HostPort | undefined {
  const trimmed = text.trim();
  const hasPort = trimmed.includes(':') && !trimmed.endsWith(']');
  const cut = hasPort ? trimmed.lastIndexOf(':') : trimmed.length;
  const port = hasPort ? portFromText(trimmed.slice(cut + 1)) : defaultPort;
  return port === undefined ? undefined : { host: trimmed.slice(0, cut), port };
}

/** Accepts a name, an address or empty text. Rejects a URL, and an IPv6 address whose last group was mistaken for the port. */
function isHost(text: string): boolean {
  return text.includes(':') ? isIPv6(text) : !/[\s/@,?#[\]'"\\]/.test(text);
}

/** Parses `host:port`, `[::1]:5432` or `::1:5432`. undefined if the host or port is invalid. */
export function splitHostPort(text: string, defaultPort?: number): HostPort | undefined {
  const split = splitPort(text, defaultPort);
  const host = withoutBrackets(split?.host ?? '');
  return split === undefined || !isHost(host) ? undefined : { host, port: split.port };
}

export interface ListenAddresses {
  readonly addresses: readonly string[];
  readonly port: number;
}

/** Several hosts with one port: `h1,h2:5432`. */
export function splitListen(text: string): ListenAddresses | undefined {
  const split = splitPort(text, 5432);
  const addresses = (split?.host ?? '').split(',').map((address) => withoutBrackets(address.trim()));
  return split === undefined || !addresses.every(isHost) ? undefined : { addresses, port: split.port };
}

/** Formatted for a URL, with IPv6 addresses in brackets. */
export function hostPortText({ host, port }: HostPort): string {
  return `${withBrackets(host)}:${port}`;
}

/** A wildcard means all local addresses. Clients cannot connect to it. */
export function isWildcard(host: string): boolean {
  return ['', '*', '0.0.0.0', '::', '0'].includes(host);
}

export function isLoopback(host: string): boolean {
  return host === 'localhost' || host === '::1' || /^127(?:\.[0-9]{1,3}){3}$/.test(host);
}
