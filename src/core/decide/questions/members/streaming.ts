// Whether another member streams, according to its member key. The questions differ, so choose the one that fits.
import type { Member, MemberData } from '../../../model/cluster.ts';

export function reportsStream({ data }: Member): boolean {
  return data.replicationState === 'streaming';
}

export function runsAndStreams({ data }: Member): boolean {
  return data.state === 'running' && data.replicationState === 'streaming';
}

export function streamsWithoutRepair({ data }: Member): boolean {
  return data.state === 'running' && data.replicationState === 'streaming' && data.kornak?.healing === undefined;
}

export function streamsEvenIfUnqueried({ replicationState, kornak }: MemberData): boolean {
  return replicationState === 'streaming' || kornak?.receivesWal === true;
}

/** An older agent that its standby rejects publishes no timeline, and nothing about the stream. */
export function mayBeStreaming(data: MemberData): boolean {
  return (
    data.kornak?.receivesWal ??
    (streamsEvenIfUnqueried(data) || (data.state === 'running' && data.timeline === undefined))
  );
}
