// A member whose REST API relies on the derived login announces a fingerprint of the login that it sends, among its capabilities.
import type { MemberData } from './cluster.ts';

/** The digit is the version of the derivation. */
export const FINGERPRINT_PREFIX = 'login1-';

/** Undefined for Patroni, and if the member's file has its own protection or no passwords. */
export function fingerprintOf(data: Pick<MemberData, 'kornak'> | undefined): string | undefined {
  return data?.kornak?.can.find((what) => what.startsWith(FINGERPRINT_PREFIX));
}
