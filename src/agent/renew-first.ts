// The first thing a restarted agent does: keep the lease of a running primary alive while the rest of the start takes its time.
import { existsSync } from 'node:fs';
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { LocalConfig } from '../config/local-config.ts';
import { keysBelow } from '../core/layout/keys.ts';
import type { Clock } from '../ports/clock.ts';
import type { Store } from '../ports/store.ts';
import { postmasterAtWork } from '../postgres/access/processes/find-postmaster.ts';
import { EarlyRenewal } from '../runtime/lease/early-renewal.ts';
import { GuardClient } from './guard/guard-client.ts';
import { stateDirOf } from './load-config.ts';
import { canonicalPath, lockDataDir } from './state-dir.ts';

/** The start waits this long for the first renewal, which cannot run while the rest of the program is being loaded. */
const FIRST_RENEWAL_MS = 2_000;
/**
 * An empty file that exists from the first early renewal until the HA loop runs. If it is already there, the previous start failed.
 * An agent that is restarted again and again without ever checking PostgreSQL must not keep the lease alive.
 */
const STARTING_FILE = 'starting';

/** Ends the early renewals. The HA loop calls it just before it takes over. */
export type HandOver = () => Promise<void>;

export async function renewFirst(config: LocalConfig, store: Store, clock: Clock): Promise<HandOver> {
  const dataDir = canonicalPath(config.postgresql.dataDir);
  const stateDir = canonicalPath(stateDirOf(config));
  const marker = join(stateDir, STARTING_FILE);
  // Not awaited: the disk may be stalled. A marker that stays only costs the next start its early renewal.
  const removeMarker = (): void => void rm(marker, { force: true }).catch(() => undefined);
  if (!existsSync(stateDir) || postmasterAtWork(dataDir) === undefined) return () => Promise.resolve(removeMarker());
  lockDataDir(stateDir, dataDir);
  const guard = new GuardClient({ dataDir, stateDir, program: undefined }, () => undefined);
  const renewal = new EarlyRenewal({ store, guard, clock, keys: keysBelow(config.storePrefix), name: config.name });
  const first = writeFile(marker, '', { flag: 'wx', mode: 0o600 }).then(
    () => renewal.start(),
    () => undefined,
  );
  await Promise.race([first, sleep(FIRST_RENEWAL_MS, undefined, { ref: false })]);
  return async () => {
    await renewal.stop();
    guard.close();
    removeMarker();
  };
}
