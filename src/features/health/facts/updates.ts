// How long this member's host has waited for security updates and for a reboot.
import { z } from 'zod';
import type { Shape } from '../../../client/endpoint.ts';
import { readPendingUpdates } from '../../../system/pending-updates.ts';
import { WINDOW_FACTS, windowFacts } from './window.ts';

export const UPDATE_FACTS = z.object({
  /** The security updates that have waited longest, oldest first. */
  security: z.array(z.object({ name: z.string(), installed: z.string(), available: z.string(), seconds: z.number() })),
  reboot_seconds: z.number().nullable(),
  window: WINDOW_FACTS.optional(),
});

const LISTED_MAX = 20;

/** Undefined unless setup installed this host. */
export async function updateFacts(): Promise<Shape<typeof UPDATE_FACTS> | undefined> {
  const pending = await readPendingUpdates();
  if (pending === undefined) return undefined;
  const { security, rebootSinceMs } = pending;
  return {
    security: security
      .slice(0, LISTED_MAX)
      .map(({ sinceMs, ...rest }) => ({ ...rest, seconds: secondsSince(sinceMs) })),
    reboot_seconds: rebootSinceMs === undefined ? null : secondsSince(rebootSinceMs),
    window: await windowFacts(Date.now()),
  };
}

function secondsSince(atMs: number): number {
  return Math.round((Date.now() - atMs) / 1000);
}
