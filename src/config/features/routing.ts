import { plainSection } from '../settings/declaration.ts';
import { absolutePath, duration, integer, oneLineSecret, oneOf, text } from '../settings/kinds.ts';

const HAPROXY = plainSection({
  socket: absolutePath({
    key: 'socket',
    isRequired: true,
    example: '/run/haproxy/admin.sock',
    description: "HAProxy's runtime socket, with level admin.",
  }),
  removeAfterMs: duration({
    key: 'remove_after',
    default: 1800,
    description: 'Time after which a member that has left the cluster and fails its checks is removed from HAProxy.',
  }),
});

const PGBOUNCER = plainSection({
  host: text({
    key: 'host',
    isRequired: true,
    example: '/var/run/postgresql',
    description: "Socket directory or host of PgBouncer's admin console.",
  }),
  port: integer({ key: 'port', default: 6432, min: 1, max: 65_535, description: 'Port of PgBouncer.' }),
  username: text({
    key: 'username',
    default: 'pgbouncer',
    description:
      'A user in admin_users. "pgbouncer" needs no password on the socket if both run under the same account.',
  }),
  password: oneLineSecret({ key: 'password', description: 'Password for the admin console.' }),
  databasesFile: absolutePath({
    key: 'databases_file',
    description:
      'Included file whose entries are pointed at the primary. Omit it if PgBouncer connects through HAProxy.',
  }),
  pauseFile: absolutePath({
    key: 'pause_file',
    example: '/run/kornak-router/pause.json',
    description:
      'Where the router records a pause, so that the gate can read it. The default is in the state directory.',
  }),
});

export const DEFAULT_DRAIN_MS = 5_000;

/** The other half of the pause is for the stop and the promotion. */
export function drainLimitMs(settings: { readonly drainTimeoutMs: number; readonly pauseTimeoutMs: number }): number {
  return Math.min(settings.drainTimeoutMs, settings.pauseTimeoutMs / 2);
}

export const ROUTING_SETTINGS = plainSection({
  haproxy: HAPROXY({ key: 'haproxy', fromEtcd: 'never', description: 'The HAProxy on this machine.' }),
  pgbouncer: PGBOUNCER({ key: 'pgbouncer', fromEtcd: 'never', description: 'The PgBouncer on this machine.' }),
  drainTimeoutMs: duration({
    key: 'drain_timeout',
    default: DEFAULT_DRAIN_MS / 1_000,
    min: 0.5,
    // A request for a switchover is answered within 20 s.
    max: 15,
    description: 'Time for open transactions to finish before a planned stop. At most half of pause_timeout is used.',
  }),
  onDrainTimeout: oneOf(
    'cancel',
    'close',
  )({
    key: 'on_drain_timeout',
    default: 'cancel',
    description:
      'If transactions are still open: cancel the switchover or restart, or close their connections. A stop of the agent always closes them.',
  }),
  pauseTimeoutMs: duration({
    key: 'pause_timeout',
    default: 30,
    min: 2,
    max: 600,
    description: 'Longest time for which PgBouncer holds clients, including the drain.',
  }),
})({
  key: 'routing',
  default: {},
  description: 'Updates of HAProxy and PgBouncer.',
});
