import type { ServerSettings } from '../../../core/model/job.ts';
import { parametersOf } from '../../access/conf/configuration-files.ts';
import { settingIn } from '../../access/conf/postgresql-conf.ts';
import { recoveryLines } from '../../access/conf/recovery-settings.ts';
import { serverSetting } from '../archiving/archive-ready.ts';
import type { JobContext } from '../context/job-context.ts';

/**
 * pg_rewind reads restore_command from the server's files, and a primary's have no recovery settings. This writes a standby's if that
 * adds the command. Call it after the remaining WAL has been archived, because a standby may have another archive_command.
 */
export async function provideRestoreCommand(context: JobContext, settings: ServerSettings): Promise<void> {
  if (!restoresAsStandby(context, settings) || (await serverSetting(context, 'restore_command')) !== '') return;
  // If the rewind fails and an operator starts this former primary by hand, its commits must still wait for a standby.
  const syncNames = await serverSetting(context, 'synchronous_standby_names');
  if (syncNames === undefined) return;
  const role = { kind: 'standby', follow: undefined } as const;
  await context.configuration.write({ settings: { ...settings, syncNames }, role });
}

function restoresAsStandby({ options, binaries }: JobContext, settings: ServerSettings): boolean {
  const ofRole = options.roleSettings?.(false)?.parameters;
  const { recovery } = parametersOf(options, settings, binaries.majorVersion, ofRole);
  const remote = { overrides: settings.recovery, before: [] };
  return Boolean(settingIn(recoveryLines(options, recovery, { conninfo: '', slot: '' }, remote), 'restore_command'));
}
