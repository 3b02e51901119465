import { tolerate, warn } from '../report.ts';
import type { Place } from '../settings/declaration.ts';
import { type HostPort, hostPortText, isLoopback, isWildcard } from '../values/address.ts';

/** The address published to the other members: connect_address, or else the listen address unless that is a wildcard. */
export function settledConnectAddress(
  given: HostPort | undefined,
  listen: HostPort,
  { path, report }: Place,
): HostPort {
  const address = given ?? listen;
  if (isWildcard(address.host)) {
    const problem = given === undefined ? 'is required when listen is a wildcard address' : 'is a wildcard address';
    const reason = `${problem}; localhost is published instead, which works only if all members run on this machine`;
    const remedy = `use the address at which the other members reach this host, for example 10.0.0.1:${address.port}`;
    tolerate(report, 'unusableConnectAddress', { path, reason, remedy });
    return { host: 'localhost', port: address.port };
  }
  if (given === undefined) {
    warn(report, 'defaultUsed', { path, reason: `is not set; using ${hostPortText(address)} from listen` });
  } else if (isLoopback(address.host)) {
    warn(report, 'unusableConnectAddress', {
      path,
      reason: 'is a loopback address, which works only if all members run on this host',
    });
  }
  return address;
}
