// An ignored security setting leaves something unprotected, so an unknown key that looks like one gets a warning of its own.
import { isRecord } from '../../core/basics/json-record.ts';

export const UNKNOWN_SECURITY_KEY = 'SECURITY: this unknown key looks like a security setting and is NOT in effect';

const SECURITY_WORD =
  /auth|passw|passphrase|^pass$|user|login|credential|secret|token|tls|ssl|https|cert|cipher|verif|secur|allow|whitelist|deny|hba|(^|[-_. ])(ca|acls?|key|crl)([-_. ]|file|$)/i;
const DEPTH_MAX = 3;

/** Whether the name, or a key below it, suggests authentication, TLS or an allowlist. */
export function looksLikeSecurity(name: string, value?: unknown, depth = 0): boolean {
  if (SECURITY_WORD.test(name)) return true;
  if (!isRecord(value) || depth === DEPTH_MAX) return false;
  return Object.entries(value).some(([key, inner]) => looksLikeSecurity(key, inner, depth + 1));
}
