import { hostname, userInfo } from 'node:os';
import type { Origin } from './record/owner.ts';

/** Identifies the user in audit entries. The text is safe for an HTTP header, and is not authenticated. */
export function operatorIdentity(): string {
  return `kornakctl (${process.env['SUDO_USER'] ?? userName()}@${hostname()})`.replaceAll(/[^ -~]/g, '?');
}

/** Makes the operations of a command the children of the operation that runs the command. */
export const PARENT_VARIABLE = 'KORNAK_PARENT_OPERATION';

export function operatorOrigin(): Origin {
  return { member: hostname(), requestedBy: operatorIdentity(), parent: process.env[PARENT_VARIABLE] || undefined };
}

/** A container may run under a UID that has no name. */
export function userName(): string {
  try {
    return userInfo().username;
  } catch {
    return String(process.getuid?.());
  }
}
