import { isIPv6 } from 'node:net';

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

/** Parts at the last colon, as Patroni does. Without a colon, or where an address in brackets stands alone, `defaultPort` counts. */
function partPort(text: string, defaultPort?: number): HostPort | undefined {
  const trimmed = text.trim();
  const hasPort = trimmed.includes(':') && !trimmed.endsWith(']');
  const cut = hasPort ? trimmed.lastIndexOf(':') : trimmed.length;
  const port = hasPort ? portFromText(trimmed.slice(cut + 1)) : defaultPort;
  return port === undefined ? undefined : { host: trimmed.slice(0, cut), port };
}

/** A name, an address, or nothing. A URL is none, and neither is what remains of an IPv6 address whose end was taken for the port. */
function isHost(text: string): boolean {
  return text.includes(':') ? isIPv6(text) : !/[\s/@,?#[\]'"\\]/.test(text);
}

/** `host:port`, `[::1]:5432` and `::1:5432` alike. undefined where the port or the host is none. */
export function splitHostPort(text: string, defaultPort?: number): HostPort | undefined {
  const parted = partPort(text, defaultPort);
  const host = withoutBrackets(parted?.host ?? '');
  return parted === undefined || !isHost(host) ? undefined : { host, port: parted.port };
}

export interface ListenAddresses {
  readonly addresses: readonly string[];
  readonly port: number;
}

/** Several hosts with one port: `h1,h2:5432`. */
export function splitListen(text: string): ListenAddresses | undefined {
  const parted = partPort(text, 5432);
  const addresses = (parted?.host ?? '').split(',').map((address) => withoutBrackets(address.trim()));
  return parted === undefined || !addresses.every(isHost) ? undefined : { addresses, port: parted.port };
}

function withoutBrackets(host: string): string {
  return /^\[[^[\]]*\]$/.test(host) ? host.slice(1, -1) : host;
}

/** As it stands in a URL: IPv6 addresses in brackets. */
export function hostPortText({ host, port }: HostPort): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

/** Means every address of the machine, so nobody can connect to it by that name. */
export function isWildcard(host: string): boolean {
  return ['', '*', '0.0.0.0', '::', '0'].includes(host);
}

/** Means something else on each machine. */
export function isLoopback(host: string): boolean {
  return host === 'localhost' || host === '::1' || /^127(?:\.[0-9]{1,3}){3}$/.test(host);
}
