// A copy of an earlier time beside the live server: for an inspection, or for restoring tables from it. A record says what to remove.
import { INSPECT_LABEL, TABLES_LABEL } from '../copies/places.ts';
import type { CopyServer } from '../copies/copy-server.ts';
import type { Instance } from '../copies/instance.ts';
import { LEFTOVERS } from '../feature.ts';
import { discardCopy, type Preparation, type Prepared, prepareCopy } from './copy/prepare.ts';
import { openWithLibraries, promote } from './copy/promote.ts';
import { instanceIn, removeScratch, whereItFits } from './inspection-place.ts';
import { planRestore } from './plan/plan.ts';
import { type CopyState, readRecord, writeRecord } from './records.ts';
import type { RestoreRequest } from './request.ts';
import type { RestorePlan } from './status.ts';

/** The label of each copy, by the name of its record. Both can exist at once. */
const LABELS = { inspection: INSPECT_LABEL, [LEFTOVERS]: TABLES_LABEL } as const;
const PRIVATE_SUFFIX = '+tables';

export interface PrivateCopy {
  /** It accepts writes, and only the PostgreSQL account can connect. */
  readonly server: CopyServer;
  readonly stopped: string;
}

export async function prepareSideCopy(
  local: Instance,
  record: keyof typeof LABELS,
  request: RestoreRequest,
  options: Pick<Preparation, 'port' | 'progress'>,
): Promise<Prepared & { readonly state: CopyState }> {
  let state: CopyState = { label: LABELS[record], request, tablespaces: [], missed: [] };
  const update = (change: Partial<CopyState>): Promise<void> => {
    state = { ...state, ...change };
    return writeRecord(local, record, { ...state, scratchDir: local.scratchDir });
  };
  const prepared = await prepareCopy(local, { ...options, state: () => state, update });
  return { ...prepared, state };
}

/** Returns false if there was no copy. */
export async function removeSideCopy(local: Instance, record: keyof typeof LABELS): Promise<boolean> {
  const state = await readRecord(local, record);
  if (state === undefined) return false;
  await discardCopy(instanceIn(local, state.scratchDir), state);
  if (state.scratchDir !== undefined) await removeScratch(state.scratchDir);
  await writeRecord(local, record, undefined);
  return true;
}

export function planPrivateCopy(local: Instance, source: RestoreRequest): Promise<RestorePlan> {
  return whereItFits(local, (placed) => planRestore(placed, { ...source, inspect: true }), PRIVATE_SUFFIX);
}

/** The caller removes it, also after a failure. */
export function openPrivateCopy(
  local: Instance,
  source: RestoreRequest,
  progress: Preparation['progress'],
): Promise<PrivateCopy> {
  const open = async (placed: Instance): Promise<PrivateCopy> => {
    await removeSideCopy(local, LEFTOVERS);
    const request = { ...source, inspect: true };
    const { server, stopped, state } = await prepareSideCopy(placed, LEFTOVERS, request, { progress });
    progress({ phase: 'opening the copy' });
    await promote(server, state.extracted?.highestTimeline ?? 0);
    await openWithLibraries(server);
    return { server, stopped };
  };
  return whereItFits(local, open, PRIVATE_SUFFIX);
}
