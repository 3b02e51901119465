import { statSync } from 'node:fs';
import { dirname } from 'node:path';
import { AGENT_ERRORS } from '../errors/agent.ts';
import type { SystemAccount } from '../system/as-account.ts';
import { Refusal } from '../system/refusal.ts';
import { lookUpAccount } from '../system/system-account.ts';

/**
 * PostgreSQL refuses to run as root. An agent that is root uses the owner of the data directory, then the owner of its parent,
 * then `postgres`. Undefined if the agent is not root, and PostgreSQL runs under the same account.
 */
export function accountFor(dataDir: string): SystemAccount | undefined {
  if (process.getuid?.() !== 0) return undefined;
  const owner = ownerOf(dataDir) ?? ownerOf(dirname(dataDir)) ?? 'postgres';
  const account = lookUpAccount(owner);
  if (account !== undefined) return account;
  throw new Refusal(AGENT_ERRORS.noSystemAccount({ owner, dataDir }));
}

/** Undefined if the directory does not exist or belongs to root. */
function ownerOf(path: string): string | undefined {
  const uid = statSync(path, { throwIfNoEntry: false })?.uid;
  return uid === undefined || uid === 0 ? undefined : String(uid);
}
