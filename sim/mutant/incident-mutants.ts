// Each of these makes a protection cause an outage, or removes the limit of its exception.
import type { Observation } from '../../src/core/model/observation.ts';
import { withIncident } from '../fault/incidents.ts';
import type { Incident } from '../options.ts';
import { withMembers, withPostgres } from './altered-observation.ts';
import type { Mutant } from './mutant.ts';

/** No time limit ends a wait before the check does. */
const NO_RESCUE_MS = 3_600_000;

const PLAIN: Incident = {
  memberCount: 3,
  isStrict: false,
  tags: 'none',
  hasSlowClone: false,
  losesReplicas: false,
  target: 'primary',
  undoneAfterMs: Infinity,
  restart: 'none',
};

/** `altering` is called once for each agent. */
function mutant(
  name: string,
  without: string,
  incident: Incident,
  altering: () => (seen: Observation) => Observation,
): Mutant {
  return {
    name,
    without,
    options: (options) => withIncident({ ...options, primaryStartTimeoutMs: NO_RESCUE_MS }, { ...PLAIN, ...incident }),
    decide: (decide) => {
      const alter = altering();
      return (seen, memory) => decide(alter(seen), memory);
    },
  };
}

function withoutTags(seen: Observation): Observation {
  return withMembers(seen, (member) => ({ ...member, data: { ...member.data, tags: {} } }));
}

function keepingLostFiles(): (seen: Observation) => Observation {
  let lostFiles: Observation['postgres']['lostFiles'];
  return (seen) => withPostgres(seen, { lostFiles: (lostFiles ??= seen.postgres.lostFiles) });
}

function withoutManualFailover(seen: Observation): Observation {
  const { cluster, postgres } = seen;
  if (cluster.kind !== 'seen' || postgres.postmaster !== undefined) return seen;
  const failover = { ...cluster.value.failover, value: undefined };
  return { ...seen, cluster: { ...cluster, value: { ...cluster.value, failover } } };
}

export const INCIDENT_MUTANTS: readonly Mutant[] = [
  mutant(
    'returned-files-stay-lost',
    'the start of a member whose files are back',
    { mishap: 'files-deleted', target: 'all', undoneAfterMs: 2_000 },
    keepingLostFiles,
  ),
  mutant(
    'lost-database-awaits-nobody',
    'the start without one database when no other member may lead',
    { mishap: 'database-deleted', tags: 'all-nofailover', restart: 'reboot' },
    () => (seen) => (seen.postgres.postmaster === undefined ? withoutTags(seen) : seen),
  ),
  mutant(
    'manual-failover-starts-nothing',
    'the start of a member that was kept down when a manual failover names it',
    { mishap: 'files-deleted', undoneAfterMs: 2_000, losesReplicas: true },
    () => withoutManualFailover,
  ),
  mutant(
    'last-standby-awaits-nosync-clone',
    'the precedence of the only possible synchronous standby over the clone of a nosync member',
    { mishap: 'lacks-wal', tags: 'last-reporting', isStrict: true, hasSlowClone: true },
    () => (seen) => (seen.postgres.trouble?.kind === 'walRemoved' ? withoutTags(seen) : seen),
  ),
];
