// What a restore does with PostgreSQL on the copy that is to become the cluster's data.
import type { NewData } from '../../../core/stop/writes.ts';
import { readSharedConfig } from '../../../postgres/access/conf/shared-config-file.ts';
import { adoptConfiguration } from '../copy/copy-files.ts';
import { invalidDatabaseNotes } from '../copy/invalid-databases.ts';
import { CopyServer } from '../../copies/copy-server.ts';
import { parked } from '../../copies/places.ts';
import { discardCopy, type Preparation, prepareCopy, serverOn } from '../copy/prepare.ts';
import { assertCanServe, finishInterruptedPromotion, isPromoted, promote } from '../copy/promote.ts';
import { type Instance, readView } from '../../copies/instance.ts';
import { type CopyState, writeRecord } from '../records.ts';
import { isOfOtherCluster } from '../request.ts';
import {
  DETACH_SUBSCRIPTIONS,
  REPLICATION,
  replicationFrom,
  schedulersOf,
  separationNotes,
  turnOffSchedulers,
} from '../side-effects.ts';
import { isOfUpgradedCluster } from '../versions.ts';
import { passwordStatements, readPasswords } from './passwords.ts';

/** A copy that is held at its target. */
export interface Recovered {
  readonly stopped: string;
  /** The highest timeline number in the copy and its archive. */
  readonly highestTimeline: number;
  readonly notes?: readonly string[] | undefined;
  promote(aboveTimeline: number): Promise<void>;
}

export interface IncomingCopy {
  /** `onInvalid` gets a note for each database that is invalid in the copy, if there is one. */
  recover(preparation: Preparation, onInvalid: (notes: readonly string[]) => Promise<void>): Promise<Recovered>;
  /** Returns false if no earlier attempt got as far as the new timeline. */
  finishPromotion(state: CopyState, aboveTimeline: number): Promise<boolean>;
  /** Gives the promoted copy the member's configuration. */
  adopt(state: CopyState, clusterSystemId: string | undefined): Promise<NewData>;
  kill(): Promise<void>;
  discard(state: CopyState): Promise<void>;
}

/** Does nothing for the data of another cluster, whose applications have that cluster's passwords. */
async function recordPasswords(server: CopyServer, { state, update }: Preparation): Promise<void> {
  const { request, undone, passwords: earlier } = state();
  // The restore that is being undone may have brought back old passwords.
  if (undone !== undefined && undone.kept_passwords === undefined) return;
  const view = await readView(server.local);
  const { systemId } = (await server.control()).control;
  if (undone === undefined && systemId !== view.initialize.value && !isOfUpgradedCluster(view, systemId)) return;
  const passwords = await readPasswords(server, view, request);
  // A resumed restore may have stopped the primary that it asked before.
  const isWorse = (['kept', 'statements'] as const).some((part) => earlier?.[part] && !passwords[part]);
  if (!isWorse) await update({ passwords });
}

export function incomingCopy(local: Instance, { label, request }: CopyState): IncomingCopy {
  const isOther = isOfOtherCluster(request, local.context.scope);
  const isSeparate = ({ extracted }: CopyState): boolean => extracted?.isSeparate ?? isOther;
  const changesFor = (state: CopyState): readonly string[] =>
    isSeparate(state) ? [DETACH_SUBSCRIPTIONS] : passwordStatements(state.passwords);
  const changeNotes = async (server: CopyServer, state: CopyState): Promise<readonly string[] | undefined> =>
    isSeparate(state)
      ? separationNotes(replicationFrom(await server.sql(REPLICATION)), await schedulersOf(local, server.dir))
      : state.passwords?.notes;
  return {
    async recover(preparation, onInvalid) {
      const { server, stopped } = await prepareCopy(local, preparation);
      await assertCanServe(server);
      const invalid = request === undefined ? [] : await invalidDatabaseNotes(server);
      // This comes first, because a resumed restore could not find the mark of the DROP before a newer restartpoint.
      if (invalid.length > 0) await onInvalid(invalid);
      // The promotion would otherwise write them while the cluster is stopped.
      if (request !== undefined && local.member.status()?.leader !== undefined) {
        preparation.progress({ phase: 'writing the buffers to disk' });
        await server.flush();
      }
      if (!isSeparate(preparation.state())) await recordPasswords(server, preparation);
      const state = preparation.state();
      const changes = await changeNotes(server, state);
      const notes = invalid.length === 0 ? changes : [...invalid, ...(changes ?? [])];
      const { checkpointTimeline, minRecoveryEndTimeline } = (await server.control()).control;
      const archived = state.extracted?.highestTimeline ?? 0;
      const highestTimeline = Math.max(archived, checkpointTimeline, minRecoveryEndTimeline);
      return { stopped, highestTimeline, notes, promote: (above) => promote(server, above, changesFor(state)) };
    },
    async finishPromotion(state, above) {
      const idle = await serverOn(local, label);
      if (!(await isPromoted(idle, above))) return false;
      await finishInterruptedPromotion(idle, changesFor(state));
      return true;
    },
    async adopt(state, clusterSystemId) {
      const idle = await serverOn(local, label);
      const { systemId, checkpointTimeline: timeline } = (await idle.control()).control;
      const schedulers = isSeparate(state) ? await schedulersOf(local, idle.dir) : [];
      const config = clusterSystemId === undefined && (await readSharedConfig({ ...local.member, dataDir: idle.dir }));
      if (config) await writeRecord(local, 'original', { config });
      // Kept data has the configuration that belongs to it.
      if (request !== undefined) await adoptConfiguration(local, idle.dir, isOther || systemId !== clusterSystemId);
      await turnOffSchedulers(local, idle.dir, schedulers);
      return { systemId, timeline, major: idle.local.binaries.majorVersion };
    },
    kill: () => new CopyServer(local, parked(local.dataDir, label)).kill(),
    discard: (state) => discardCopy(local, state),
  };
}
