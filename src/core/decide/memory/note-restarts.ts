import { pendingRestart } from '../../config-change/pending-restart.ts';
import type { SqlStatus } from '../../model/local-postgres.ts';
import { type Memory, revised } from '../../model/memory.ts';
import type { Observation, Self } from '../../model/observation.ts';
import { known } from '../../model/seen.ts';

/** A restart that was decided but has no job failed to begin. */
function restartNow({ restart }: Memory, { job, ended }: Observation): Memory['restart'] {
  const hasJob = job?.job.kind === 'restart' || ended?.job.kind === 'restart';
  if (restart === undefined || restart.outcome !== undefined || hasJob) return restart;
  return { ...restart, outcome: { ok: false, text: 'restart failed' } };
}

/** Keeps the last known value while the server does not answer. */
function pendingNow(
  { lastConfig, pendingRestart: before }: Memory,
  sql: SqlStatus | undefined,
  { overrides, listen }: Self,
): Memory['pendingRestart'] {
  if (sql?.startup === undefined || lastConfig === undefined) return before;
  return pendingRestart(sql.startup, overrides.parameters ?? lastConfig.parameters, listen);
}

function settingsTestNow(
  { settingsTest: last }: Memory,
  { self, cluster, nowMs }: Observation,
): Memory['settingsTest'] {
  const revision = known(cluster)?.config.revision ?? 0;
  const isTesting = self.isTestingLocal === true || (self.settings?.revision ?? revision) < revision;
  const wasTesting = last !== undefined && last.endedMs === undefined;
  if (!isTesting) return wasTesting ? { ...last, endedMs: nowMs } : last;
  return wasTesting && last.revision === revision ? last : { revision, sinceMs: nowMs, endedMs: undefined };
}

export function noteRestarts(mem: Memory, obs: Observation): Memory {
  const sql = known(obs.postgres.sql);
  return revised(mem, {
    restart: restartNow(mem, obs),
    restartFailedTerm: sql === undefined ? mem.restartFailedTerm : undefined,
    pendingRestart: pendingNow(mem, sql, obs.self),
    settingsTest: settingsTestNow(mem, obs),
  });
}
