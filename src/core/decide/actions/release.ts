import type { KornakCapabilities, MemberData } from '../../model/cluster.ts';
import type { Lsn } from '../../model/lsn.ts';
import type { Step } from '../../model/plan.ts';
import type { Context } from '../context/context.ts';
import { memberDataNow } from '../questions/member-key/member-data.ts';

/** Only a leader publishes it, so the next cycle would otherwise write the key again. */
function withoutCommitLevel(kornak: KornakCapabilities): KornakCapabilities {
  const { synchronousCommit: _, ...rest } = kornak;
  return rest;
}

/** The member key to publish with a release. It shows that this member accepts no writes. */
function steppedDown(ctx: Context): MemberData {
  const { checkpointAfterPromote: _, kornak, ...data } = memberDataNow(ctx);
  return {
    ...data,
    ...(kornak && { kornak: withoutCommitLevel(kornak) }),
    role: ctx.standby === undefined ? 'demoted' : 'replica',
    state: ctx.standby === undefined ? 'stopped' : 'running',
  };
}

export function releaseStep(ctx: Context, term: number, optime: Lsn | undefined, switchLsn?: Lsn): Step {
  const { data, lostFiles } = ctx.obs.postgres;
  // The position in pg_control may be that of another copy.
  if (lostFiles !== undefined || ctx.mem.yielding?.hasLostFiles === true)
    return { kind: 'releaseKey', term, optime: undefined, timeline: undefined, member: steppedDown(ctx) };
  const isClean = data.kind === 'cluster' && data.control.state === 'shut down';
  const timeline = isClean ? data.control.checkpointTimeline : undefined;
  return { kind: 'releaseKey', term, optime, switchLsn, timeline, member: steppedDown(ctx) };
}
