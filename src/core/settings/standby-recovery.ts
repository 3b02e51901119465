import type { StandbySettings } from './standby-section.ts';

/** The recovery settings from `standby_cluster`. The delay applies only to the member that follows the remote cluster. */
export function recoveryOf(
  section: StandbySettings | undefined,
  followsRemote: boolean,
): Readonly<Record<string, string>> | undefined {
  if (section === undefined) return undefined;
  const given = {
    restore_command: section.restoreCommand,
    archive_cleanup_command: section.archiveCleanupCommand,
    recovery_min_apply_delay: followsRemote ? section.recoveryMinApplyDelay : undefined,
  };
  const entries = Object.entries(given).flatMap(([name, text]) => (text === undefined ? [] : [[name, text] as const]));
  return Object.fromEntries(entries);
}
