// The leader's watch for voters that an election could not count on, in quorum mode.
import { QUORUM_ERRORS } from '../../../errors/quorum.ts';
import { containsName } from '../../election/sync-set.ts';
import { NO_FAILING_VOTERS, type VoterWatch } from '../../model/memory/sync.ts';
import { toleratedSilenceMs } from '../../settings/pause-tolerance.ts';
import { watchVoters } from '../../sync/failing-voters.ts';
import { acknowledgingStandbys } from '../../sync/standbys.ts';
import type { SyncInput } from '../../sync/sync-move.ts';
import { parseSyncNames } from '../../sync/sync-names.ts';
import type { Context } from '../context/context.ts';
import type { EventDraft } from '../context/ruling.ts';
import { isSwitchoverDue } from '../questions/switchover/due.ts';
import type { Leading } from './task.ts';

const SYMPTOMS = { stalled: 'has stopped confirming WAL', silent: 'has an agent that does not respond' } as const;

export function votersNow({ ctx, held, primary }: Leading, input: SyncInput): VoterWatch {
  if (input.mode !== 'quorum') return NO_FAILING_VOTERS;
  const before = ctx.mem.voterWatch.term === held.term ? ctx.mem.voterWatch : NO_FAILING_VOTERS;
  const { voters } = input.sync.value;
  const { names } = parseSyncNames(primary.sync.names);
  const watch = watchVoters(before, {
    nowMs: ctx.nowMs,
    flushLsn: primary.flushLsn,
    standbys: acknowledgingStandbys({ ...input, voters }).map(({ name, flushLsn }) => ({
      name,
      flushLsn,
      isVoter: containsName(voters, name) && containsName(names, name),
      silence: ctx.obs.silentAgents?.get(name),
    })),
    mayRemove: !isSwitchoverDue(ctx),
    count: Math.max(1, input.count),
    pauseMs: toleratedSilenceMs(ctx.config.pauseToleranceMs),
  });
  return watch === before ? before : { ...watch, term: held.term };
}

export function removalEvents({ mem }: Context, { removed }: VoterWatch): readonly EventDraft[] {
  return [...removed]
    .filter(([member]) => !mem.voterWatch.removed.has(member))
    .map(([member, { cause }]) => {
      const problem = QUORUM_ERRORS.voterRemoved({ member, symptom: SYMPTOMS[cause] });
      return { kind: 'health.changed', text: problem.message, level: 'WARNING', problem, evidence: { member, cause } };
    });
}
