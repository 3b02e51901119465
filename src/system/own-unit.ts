import { readFileSync } from 'node:fs';

/** The systemd service that this process belongs to. */
export function ownUnit(): string | undefined {
  try {
    return /\/system\.slice\/(?:[^/\n]+\.slice\/)*([^/\n]+\.service)$/m.exec(
      readFileSync('/proc/self/cgroup', 'utf8'),
    )?.[1];
  } catch {
    return undefined;
  }
}
