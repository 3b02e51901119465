import { hostname, userInfo } from 'node:os';

/** For the audit, and fit for a header. Nothing proves it. */
export function whoAsks(): string {
  return `kornakctl (${process.env['SUDO_USER'] ?? userName()}@${hostname()})`.replaceAll(/[^ -~]/g, '?');
}

/** A container may run under a number that has no name. */
export function userName(): string {
  try {
    return userInfo().username;
  } catch {
    return String(process.getuid?.());
  }
}
