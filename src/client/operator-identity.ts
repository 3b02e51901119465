import { hostname, userInfo } from 'node:os';

/** Identifies the user in audit entries. The text is safe for an HTTP header, and is not authenticated. */
export function operatorIdentity(): string {
  return `kornakctl (${process.env['SUDO_USER'] ?? userName()}@${hostname()})`.replaceAll(/[^ -~]/g, '?');
}

/** A container may run under a UID that has no name. */
export function userName(): string {
  try {
    return userInfo().username;
  } catch {
    return String(process.getuid?.());
  }
}
