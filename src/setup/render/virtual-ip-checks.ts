// The bash functions with which keepalived decides whether a host should have the virtual IP. They need no privilege, and neither etcd,
// the router nor the gate. The gate leaves the loopback address open.
import { BACKENDS } from '../../features/routing/haproxy/config.ts';
import type { Host, ProxySpec } from '../cluster-file/cluster-spec.ts';

/** A proxy that answers within this time is busy, and has not failed. */
export const BUSY_S = 20;
/** Short enough for one check a second. */
const PEER_S = 0.7;
/** A request for GSS encryption. PostgreSQL and PgBouncer answer it without a login, and PgBouncer also during a pause. */
const PING = String.raw`\x00\x00\x00\x08\x04\xd2\x16\x30`;

/** Defines `has_route`, which waits `waitS` for each proxy. */
export function routeFunction({ statsPort, poolPort }: ProxySpec, waitS = 2): string {
  return String.raw`# Runs an awk program on HAProxy's servers for writes.
write_servers() (
  exec 3<>/dev/tcp/127.0.0.1/${statsPort} && printf 'GET /;csv HTTP/1.0\r\n\r\n' >&3 &&
    exec timeout ${waitS} awk -F, '$1 != "${BACKENDS.write}" || $2 == "BACKEND" {next} {state = $18; check = $37} '"$1" <&3
)

# HAProxy has exactly one checked server for writes, and PgBouncer answers.
has_route() (
  write_servers 'state ~ /^UP/ && check !~ /INI/ {up++} END {exit up != 1}' &&
    exec 3<>/dev/tcp/127.0.0.1/${poolPort} && printf '${PING}' >&3 && read -r -n 1 -t ${waitS} <&3
) 2>/dev/null`;
}

/** Defines `is_connected`, which tells a cluster without a primary from a host that is cut off from it. It needs `routeFunction`. */
export function connectedFunction({ writePort, readPort }: ProxySpec, peers: readonly Host[]): string {
  return String.raw`# Prints "reached" if the proxy host $1 accepts a connection, and "route" if it leads to a primary.
ask_peer() {
  timeout ${PEER_S} bash -c '
    exec 3<>/dev/tcp/$0/${writePort} || { : <>/dev/tcp/$0/${readPort} && echo reached; exit; }
    echo reached
    printf "${PING}" >&3 && read -r -n 1 <&3 && echo route' "$1"
}

is_connected() {
  # HAProxy reaches a primary, or every member. A state such as "UP 2/3" shows a failed check before the server goes down.
  write_servers 'state == "UP" || (state ~ /^UP/ && check !~ /L4TOUT|L7STS/) {up++} check ~ /L7/ {reached++} {all++}
    END {exit !(up || (all && reached == all))}' && return
  # During a failover, this host is with a majority of the proxy hosts, and they have no primary either.
  for peer in ${peers.map(({ address }) => address).join(' ')}; do ask_peer "$peer" & done |
    awk '{seen[$1]++} END {exit seen["route"] || seen["reached"] < ${Math.ceil(peers.length / 2)}}'
} 2>/dev/null`;
}
