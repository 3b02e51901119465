import { tolerate, warn } from '../report.ts';
import type { Place } from '../settings/declaration.ts';
import { type HostPort, hostPortText, isLoopback, isWildcard } from '../values/address.ts';

/** What the other members are told: the address given, or the one listened on where that is one address. */
export function settledConnectAddress(
  given: HostPort | undefined,
  listen: HostPort,
  { path, report }: Place,
): HostPort {
  const address = given ?? listen;
  if (isWildcard(address.host)) {
    const problem =
      given === undefined ? 'is required where listen is no single address' : 'is no address of one machine';
    const reason = `${problem}; localhost is published instead, which works only if all members run on this machine`;
    const remedy = `name this machine as the others reach it, for example 10.0.0.1:${address.port}`;
    tolerate(report, { path, reason, remedy });
    return { host: 'localhost', port: address.port };
  }
  if (given === undefined) {
    warn(report, { path, reason: `is not given; ${hostPortText(address)} from listen is used` });
  } else if (isLoopback(address.host)) {
    warn(report, { path, reason: 'leads each other machine to itself; good only for a cluster on one machine' });
  }
  return address;
}
