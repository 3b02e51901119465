import { InvalidValue, kind, plainSection } from '../settings/declaration.ts';
import { absolutePath, duration, flag, parseText } from '../settings/kinds.ts';
import { splitHostPort } from '../values/address.ts';

/** The name of the probe's role, database and schema. */
export const PROBE_NAME = 'kornak_probe';

const ADDRESSES_MAX = 32;

const addresses = kind({ types: ['lines'] }, (value) => {
  if (!Array.isArray(value) || value.length > ADDRESSES_MAX)
    throw new InvalidValue(`must be a list of at most ${ADDRESSES_MAX} addresses`);
  return value.map((item) => {
    const address = splitHostPort(parseText(item));
    if (address === undefined) throw new InvalidValue('must list addresses as HOST:PORT');
    return address;
  });
});

export const PROBE_SETTINGS = plainSection({
  isEnabled: flag({
    key: 'enabled',
    default: false,
    description: 'Log in and commit as a client does. This creates the role and the database `kornak_probe`.',
  }),
  intervalMs: duration({
    key: 'interval',
    default: 5,
    min: 1,
    max: 300,
    description: 'Time between logins through each kind of port. The hosts take turns.',
  }),
  timeoutMs: duration({
    key: 'timeout',
    default: 5,
    min: 1,
    max: 10,
    description: 'Time limit of a login, and of a commit. A failure is reported once it has lasted twice as long.',
  }),
  pool: addresses({
    key: 'pool_endpoints',
    example: 'pool_endpoints: [10.0.0.1:6432, 10.0.0.2:6432]',
    description: 'Addresses of PgBouncer. The default is those that setup installed.',
  }),
  write: addresses({
    key: 'write_endpoints',
    example: 'write_endpoints: [10.0.0.1:5000, 10.0.0.2:5000]',
    description: 'Addresses that lead to the primary. The default is those that setup installed.',
  }),
  read: addresses({
    key: 'read_endpoints',
    example: 'read_endpoints: [10.0.0.1:5001, 10.0.0.2:5001]',
    description: 'Addresses that lead to a replica. The default is those that setup installed.',
  }),
  caFile: absolutePath({
    key: 'cacert',
    fromEtcd: 'never',
    description:
      "CA file for `sslmode=verify-full`. The default is setup's CA. Without one, TLS is used if it is offered, and not verified.",
  }),
  poolerAuthFile: absolutePath({
    key: 'pgbouncer_auth_file',
    fromEtcd: 'never',
    description:
      "PgBouncer's `auth_file`, from which a repair takes the lookup role's password. The default is `secrets/pgbouncer-users.txt` beside the member's file.",
  }),
})({
  key: 'probe',
  default: {},
  description: 'The client probe.',
});
