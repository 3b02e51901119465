// Commands for nft that make ports refuse new connections.

/**
 * Sets the closed ports of a table in one transaction, and creates the table if a firewall has flushed it. The kernel reopens the ports
 * after `seconds`, whatever happens to the caller.
 *
 * Only the first packet of a connection is rejected, so sessions continue. The loopback addresses stay open for PgBouncer's
 * connections to HAProxy, and for its admin console. The chain runs after a firewall's, so a client that is dropped there gets no answer.
 */
export function refusalRules(name: string, ports: readonly number[], seconds: number): string {
  const table = `inet ${name}`;
  return [
    `add table ${table}`,
    `add set ${table} closed { type inet_service; flags timeout; }`,
    `add chain ${table} input { type filter hook input priority filter + 20; policy accept; }`,
    `flush chain ${table} input`,
    `flush set ${table} closed`,
    `add rule ${table} input ip daddr 127.0.0.0/8 accept`,
    `add rule ${table} input ip6 daddr ::1 accept`,
    `add rule ${table} input tcp flags & (syn | ack) == syn tcp dport @closed reject with tcp reset`,
    ...ports.map((port) => `add element ${table} closed { ${port} timeout ${seconds}s }`),
    '',
  ].join('\n');
}

/** Succeeds also if the table does not exist. */
export function removalRules(name: string): string {
  return `add table inet ${name}\ndelete table inet ${name}\n`;
}
