// A URL, or a host with a port, has an IPv6 address in brackets. Sockets and certificates need it without them.

export function withBrackets(host: string): string {
  return host.includes(':') ? `[${host}]` : host;
}

export function withoutBrackets(host: string): string {
  return /^\[[^[\]]*\]$/.test(host) ? host.slice(1, -1) : host;
}
