// Quorum mode.
import { defineError } from './problem.ts';

export const QUORUM_ERRORS = {
  voterRemoved: defineError({
    code: 'KN8222',
    message: 'quorum standby {member} {symptom}; removing it from /sync, so that a failover does not need its vote',
    hint: 'check the agent, the disk and the network link of that member; it returns to /sync by itself once it works',
  }),
} as const;
