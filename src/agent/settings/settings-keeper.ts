import { checkCommands } from '../../config/checks/check-commands.ts';
import { reasonOf } from '../../core/basics/thrown.ts';
import { known } from '../../core/model/seen.ts';
import type { Snapshot } from '../../core/model/snapshot.ts';
import { type CrossSitePolicy, withValidPolicy } from '../../core/settings/cross-site-policy.ts';
import { AGENT_ERRORS } from '../../errors/agent.ts';
import type { Log } from '../../ports/log.ts';
import { writeSharedConfig } from '../../postgres/access/conf/shared-config-file.ts';
import { logProblem } from '../log/log-problem.ts';
import { oneAfterAnother } from '../one-after-another.ts';
import type { Place } from '../prepare.ts';
import { writeAccepted } from './accepted-file.ts';
import type { LiveConfig } from './live-config.ts';
import type { TriedSettings } from './tried-settings.ts';

/**
 * Saves the settings for the next agent, after each change and each server start. Writes only while the server answers queries,
 * because no job empties or moves the data directory then.
 */
export function settingsKeeper(
  live: LiveConfig,
  tried: TriedSettings,
  place: Place,
  log: Log,
): (snapshot: Snapshot) => void {
  let kept: readonly unknown[] = [];
  let policy: CrossSitePolicy = 'any';
  const write = oneAfterAnother(
    async () => {
      await writeSharedConfig(place, withValidPolicy(live.sources.shared, policy));
      await writeAccepted(place, tried);
      // /config may name programs that this host lacks.
      for (const { path, reason } of await checkCommands(live.now, process.env))
        logProblem(log, 'ERROR', AGENT_ERRORS.commandUnusable({ setting: path.join('.'), reason }));
    },
    (error) => logProblem(log, 'WARNING', AGENT_ERRORS.settingsNotSaved({ detail: reasonOf(error) })),
  );
  let hasSeenValid = false;
  return ({ observation: { postgres, cluster, job, self }, config }) => {
    const { value, raw } = known(cluster)?.config ?? {};
    hasSeenValid ||= value !== undefined;
    // A clone removes the file. If /config is rejected at that time, the next agent needs the last valid version.
    const hasValid = raw !== undefined && (hasSeenValid || self.hasKeptConfig === true);
    if (postgres.sql.kind !== 'seen' || job !== undefined || !hasValid) return;
    policy = config.synchronousCrossSite;
    const now = [live.sources.shared, policy, tried.accepted, tried.refusals, postgres.sql.value.startedAt];
    if (now.some((each, index) => each !== kept[index])) write();
    kept = now;
  };
}
