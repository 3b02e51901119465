import { clockStopsAsleep, keyReadFirst, marginForgotten, ttlNotAsGranted } from './clock-mutants.ts';
import { guardLooksLate, guardUnheard } from './guard-mutants.ts';
import { checkpointerUnasked, moreNamedThanWait, proofSurvivesEmpty, settledByReading } from './in-effect-mutants.ts';
import { releasedFirst, takenAtOnce } from './vacancy-mutants.ts';
import { connectingUnseen, votedBeforeReplay, timelineOfUpstream } from './position-mutants.ts';
import { lossUnnoticed, grantedForLess, grantedUnwritten, SLOW_GRANT_MUTANTS } from './grant-mutants.ts';
import { configUncompared, syncWrittenBlindly, timelineUnclaimed } from './transaction-mutants.ts';
import { compareOnly, deadlineFromReply, guardOff, keepAliveAlone, refusalBorne } from './lease-mutants.ts';
import { filledAsVoter, givenUpAsVoter, givenUpUnrecorded, halfDoneStarted } from './healing-mutants.ts';
import { acceptedByMost, ledUnlisted, grantNotKept, grantNotOnDisk, grantedFromAnswer } from './failsafe-mutants.ts';
import { ALONE_MUTANTS } from './alone-mutants.ts';
import { BAD_MACHINE_MUTANTS } from './bad-machine-mutants.ts';
import { COLLATION_MUTANTS } from './collation-mutants.ts';
import { CRASH_MUTANTS } from './crash-mutants.ts';
import { GRAY_MUTANTS } from './gray-mutants.ts';
import { leftoversUnseen, storageUnjudged } from './health-mutants.ts';
import { clearedTooEarly, markIgnored, unmarkedPause } from './pause-mutants.ts';
import { longLeaseUnheeded } from './upgrade-mutants.ts';
import { replacedDataLeads, startedWhileStopped } from './restore-mutants.ts';
import { siteBeforeWal, standbysFromAnySite } from './site-mutants.ts';
import type { Mutant } from './mutant.ts';
import { archiveUnasked, firstBackLeads, handedOverUnchecked, lagUnjudged } from './outage-mutants.ts';
import {
  bestOfThoseWhoMay,
  handedOverWithoutQuorum,
  streamedUnderVote,
  positionsAsVotes,
  withdrawnBlindly,
} from './vote-mutants.ts';
import { countLoweredFirst, promotedForTooFew, quorumLoweredFirst, votersUnmarked } from './quorum-mutants.ts';
import {
  revokedAfterTransfer,
  revokedAsynchronous,
  revokedBlindly,
  revokedByOneCutOff,
  revokedByTooFew,
  revokedEarly,
  revokedInPause,
  revokedUnasked,
  revokedWhileReceiving,
} from './revocation-mutants.ts';
import { grownInReverse, shrunkInReverse, unknownForNotDone, unmarked, walsendersUnasked } from './sync-mutants.ts';
import {
  lsnBeforeTimeline,
  votedTooEarly,
  promotedUnchecked,
  promotedUnlisted,
  replayedForReceived,
  takenBlindly,
} from './takeover-mutants.ts';
import { DAMAGE_MUTANTS } from './damage-mutants.ts';
import { DEFAULT_MODE_MUTANTS } from './default-mode-mutants.ts';
import { PAGE_DAMAGE_MUTANTS } from './page-damage-mutants.ts';
import { PLANNED_WORK_MUTANTS } from './planned-work-mutants.ts';
import { SHARED_FAULT_MUTANTS } from './shared-fault-mutants.ts';
import { UNCHECKED_WAL_MUTANTS } from './unchecked-wal-mutants.ts';
import { PROGRESS_MUTANTS } from './progress-mutants.ts';
import { MACHINE_PAUSE_MUTANTS } from './machine-pause-mutants.ts';
import { INCIDENT_MUTANTS } from './incident-mutants.ts';
import { MISHAP_MUTANTS } from './mishap-mutants.ts';

/** Each mutant removes one safety mechanism. */
export const MUTANTS: readonly Mutant[] = [
  deadlineFromReply,
  keepAliveAlone,
  unmarkedPause,
  markIgnored,
  clearedTooEarly,
  compareOnly,
  takenBlindly,
  grownInReverse,
  shrunkInReverse,
  unmarked,
  walsendersUnasked,
  lsnBeforeTimeline,
  replayedForReceived,
  promotedUnchecked,
  promotedUnlisted,
  guardOff,
  votedTooEarly,
  unknownForNotDone,
  marginForgotten,
  ttlNotAsGranted,
  clockStopsAsleep,
  keyReadFirst,
  refusalBorne,
  guardLooksLate,
  guardUnheard,
  takenAtOnce,
  releasedFirst,
  grantedForLess,
  grantedUnwritten,
  lossUnnoticed,
  ...SLOW_GRANT_MUTANTS,
  ...PAGE_DAMAGE_MUTANTS,
  ...PLANNED_WORK_MUTANTS,
  votedBeforeReplay,
  ...UNCHECKED_WAL_MUTANTS,
  timelineOfUpstream,
  connectingUnseen,
  syncWrittenBlindly,
  settledByReading,
  configUncompared,
  timelineUnclaimed,
  checkpointerUnasked,
  proofSurvivesEmpty,
  moreNamedThanWait,
  givenUpUnrecorded,
  givenUpAsVoter,
  filledAsVoter,
  halfDoneStarted,
  firstBackLeads,
  lagUnjudged,
  archiveUnasked,
  handedOverUnchecked,
  grantNotOnDisk,
  grantedFromAnswer,
  acceptedByMost,
  grantNotKept,
  ledUnlisted,
  storageUnjudged,
  leftoversUnseen,
  ...COLLATION_MUTANTS,
  ...CRASH_MUTANTS,
  ...GRAY_MUTANTS,
  ...DEFAULT_MODE_MUTANTS,
  ...SHARED_FAULT_MUTANTS,
  ...MISHAP_MUTANTS,
  ...BAD_MACHINE_MUTANTS,
  ...INCIDENT_MUTANTS,
  ...MACHINE_PAUSE_MUTANTS,
  ...PROGRESS_MUTANTS,
  quorumLoweredFirst,
  countLoweredFirst,
  promotedForTooFew,
  votersUnmarked,
  revokedUnasked,
  revokedEarly,
  revokedAfterTransfer,
  revokedByOneCutOff,
  revokedByTooFew,
  revokedBlindly,
  revokedAsynchronous,
  revokedWhileReceiving,
  revokedInPause,
  positionsAsVotes,
  streamedUnderVote,
  withdrawnBlindly,
  bestOfThoseWhoMay,
  siteBeforeWal,
  standbysFromAnySite,
  handedOverWithoutQuorum,
  longLeaseUnheeded,
  startedWhileStopped,
  replacedDataLeads,
  ...ALONE_MUTANTS,
  ...DAMAGE_MUTANTS,
];
