// What a restore does with PostgreSQL on the copy that is to become the cluster's data.
import type { NewData } from '../../../core/stop/writes.ts';
import { adoptConfiguration } from '../copy/copy-files.ts';
import { CopyServer } from '../copy/copy-server.ts';
import { parked } from '../copy/places.ts';
import { discardCopy, type Preparation, prepareCopy } from '../copy/prepare.ts';
import { finishInterruptedPromotion, isPromoted, promote } from '../copy/promote.ts';
import type { Host } from '../host.ts';
import type { CopyState } from '../records.ts';

/** A copy that is held at its target. */
export interface Recovered {
  readonly stopped: string;
  /** The highest timeline number in the copy and its archive. */
  readonly highestTimeline: number;
  promote(aboveTimeline: number): Promise<void>;
}

export interface IncomingCopy {
  recover(preparation: Preparation): Promise<Recovered>;
  /** Returns false if no earlier attempt got as far as the new timeline. */
  finishPromotion(aboveTimeline: number): Promise<boolean>;
  /** Gives the promoted copy the member's configuration. */
  adopt(clusterSystemId: string | undefined): Promise<NewData>;
  kill(): Promise<void>;
  discard(state: CopyState): Promise<void>;
}

export function incomingCopy(host: Host, { label, request }: CopyState): IncomingCopy {
  const { scope } = host.context;
  const idle = new CopyServer(host, parked(host.dataDir, label));
  return {
    async recover(preparation) {
      const { server, stopped } = await prepareCopy(host, preparation);
      const { checkpointTimeline, minRecoveryEndTimeline } = (await server.control()).control;
      const archived = preparation.state().extracted?.highestTimeline ?? 0;
      const highestTimeline = Math.max(archived, checkpointTimeline, minRecoveryEndTimeline);
      return { stopped, highestTimeline, promote: (above) => promote(server, above) };
    },
    async finishPromotion(above) {
      if (!(await isPromoted(idle, above))) return false;
      await finishInterruptedPromotion(idle);
      return true;
    },
    async adopt(clusterSystemId) {
      const { systemId, checkpointTimeline: timeline } = (await idle.control()).control;
      const isForeign = (request?.from_cluster ?? scope) !== scope || systemId !== clusterSystemId;
      // Kept data has the configuration that belongs to it.
      if (request !== undefined) await adoptConfiguration(host, idle.dir, isForeign);
      return { systemId, timeline };
    },
    kill: () => idle.kill(),
    discard: (state) => discardCopy(host, state),
  };
}
