// Whether another member streams, according to its member key. The questions differ, so choose the one that fits.
import type { Member, MemberData } from '../../../model/cluster.ts';

/** Only what the key says about the stream, whatever the member's state is. */
export function reportsStream({ data }: Member): boolean {
  return data.replicationState === 'streaming';
}

/** It is also not starting, stopping or restarting. */
export function runsAndStreams({ data }: Member): boolean {
  return data.state === 'running' && data.replicationState === 'streaming';
}

/** It also reports no repair, so it counts as a good copy. */
export function streamsWithoutRepair({ data }: Member): boolean {
  return data.state === 'running' && data.replicationState === 'streaming' && data.kornak?.healing === undefined;
}

/** Includes a standby that rejects its agent, whose stream is known only from its processes. */
export function reportsStreamOrReceiver({ replicationState, kornak }: MemberData): boolean {
  return replicationState === 'streaming' || kornak?.receivesWal === true;
}

/** An agent that its standby rejects publishes no timeline, and nothing about a stream that it cannot see. */
export function mayBeStreaming(data: MemberData): boolean {
  return (
    data.kornak?.receivesWal ??
    (reportsStreamOrReceiver(data) || (data.state === 'running' && data.timeline === undefined))
  );
}
