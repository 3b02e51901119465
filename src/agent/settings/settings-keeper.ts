import { checkCommands } from '../../config/checks/check-commands.ts';
import { known } from '../../core/model/seen.ts';
import type { Snapshot } from '../../core/model/snapshot.ts';
import type { Log } from '../../ports/log.ts';
import { reasonOf } from '../../postgres/job-failure.ts';
import { writeSharedConfig } from '../../postgres/conf/shared-config-file.ts';
import { oneAfterAnother } from '../one-after-another.ts';
import type { Place } from '../prepare.ts';
import { writeAccepted } from './accepted-file.ts';
import type { LiveConfig } from './live-config.ts';
import type { TriedSettings } from './tried-settings.ts';

/**
 * Keeps on disk what the next agent begins with, after each change and each start of the server. Only while that answers: then
 * nobody empties or moves its directory.
 */
export function settingsKeeper(
  live: LiveConfig,
  tried: TriedSettings,
  place: Place,
  log: Log,
): (snapshot: Snapshot) => void {
  let kept: readonly unknown[] = [];
  const write = oneAfterAnother(
    async () => {
      await writeSharedConfig(place, live.sources.shared);
      await writeAccepted(place, tried);
      // The store may have named programs that this machine does not have.
      for (const { path, reason } of await checkCommands(live.now, process.env))
        log.log('ERROR', `${path.join('.')}: ${reason}`);
    },
    (error) => log.log('WARNING', `the configuration in force is not kept on disk: ${reasonOf(error)}`),
  );
  return ({ observation: { postgres, cluster, job } }) => {
    if (postgres.sql.kind !== 'seen' || job !== undefined || known(cluster)?.config.value === undefined) return;
    const now = [live.sources.shared, tried.accepted, tried.refusals, postgres.sql.value.startedAt];
    if (now.some((each, index) => each !== kept[index])) write();
    kept = now;
  };
}
