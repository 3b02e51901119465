// Runs the primary's archive_command for one file of a backlog.
import { join } from 'node:path';
import { parameterText } from '../../../core/settings/parameter-text.ts';
import { deadlineIn } from '../../../system/deadline.ts';
import { shellCommand } from '../../../system/shell-quote.ts';
import { exists } from '../../../system/write-file.ts';
import type { Binaries } from '../../access/programs/binaries.ts';
import type { PostgresOptions } from '../../access/base/options.ts';
import { archiveFile, serverSetting, type ShellContext } from './archive-ready.ts';
import { BACKLOG_DIR } from '../../access/wal/backlog-record.ts';

const ONE_FILE_S = 600;
const ONCE = 'test -e "$2" && exit; sh -c "$1" || exit; touch "$2" || true';

/** Returns why it failed. */
export async function archiveBacklogFile(
  options: PostgresOptions,
  binaries: Binaries,
  name: string,
): Promise<string | undefined> {
  // The previous agent's command may have to end first.
  const context = { options, binaries, deadline: deadlineIn(options.clock, 2 * ONE_FILE_S * 1000) };
  if (binaries.majorVersion >= 15 && (await primarySetting(context, 'archive_library')) !== '')
    return "the primary's archive_library is set, or cannot be read";
  const command = await primarySetting(context, 'archive_command');
  if (!command) return "the primary's archive_command is not set, or cannot be read";
  const isInPlace = await exists(join(options.dataDir, 'pg_wal/archive_status', `${name}.ready`));
  return archiveFile(context, outlastingAgent(command, name), join(isInPlace ? 'pg_wal' : BACKLOG_DIR, name));
}

/** Undefined if it is unknown, as when a replica's own value hides the general one in the standby's files. */
async function primarySetting(context: ShellContext, name: string): Promise<string | undefined> {
  const { roleSettings, localParameters } = context.options;
  const [ofPrimary, ofReplica] = [true, false].map((isPrimary) =>
    parameterText(roleSettings?.(isPrimary).parameters[name]),
  );
  if (ofPrimary !== undefined) return ofPrimary;
  return ofReplica === undefined ? serverSetting(context, name) : parameterText(localParameters[name]);
}

/**
 * An interrupted command can leave a truncated file in the archive. This one continues when the agent exits, and the next agent waits
 * for its lock and finds its result. flock also creates the .ready file, which tools that archive in the background look for.
 */
function outlastingAgent(command: string, name: string): string {
  const status = join(BACKLOG_DIR, 'archive_status', name);
  const limits = ['flock', '--close', `${status}.ready`, 'timeout', '--signal=KILL', String(ONE_FILE_S)];
  return `exec ${shellCommand(...limits, 'sh', '-c', ONCE, 'sh', command, `${status}.done`)} >/dev/null 2>&1`;
}
