// The commands and sentences that fixes share.
import { oneLineSql } from '../../core/model/one-line-sql.ts';
import { pastedCommand, shellCommand } from '../../system/shell-quote.ts';
import type { Fix } from './condition.ts';
import type { Snapshot } from './snapshot.ts';

export function ctl(...words: readonly string[]): string {
  return pastedCommand('kornakctl', ...words);
}

/** On a cluster from setup, the fix goes through the cluster file, because setup overwrites the files on the hosts. */
export function bySetup({ isFromSetup }: Snapshot, fix: string): Fix {
  if (isFromSetup !== true) return {};
  return {
    fix: `${fix} Run the command where you keep the cluster file.`,
    commands: [ctl('setup', 'apply', 'cluster.yml')],
  };
}

/** `kornakctl setup` runs etcd in its own unit. Restarting the distribution's unit there would start a second, empty etcd. */
export const SETUP_ETCD_UNIT = 'kornak-etcd';

export function etcdUnit({ hasSetupEtcd }: Snapshot): string {
  return hasSetupEtcd === true ? SETUP_ETCD_UNIT : 'etcd';
}

export function restartEtcd(snapshot: Snapshot): string {
  return shellCommand('systemctl', 'restart', etcdUnit(snapshot));
}

/** Unlike a restart, it does nothing to a service that is running after all. */
export function startUnit(unit: string): string {
  return shellCommand('systemctl', 'start', unit);
}

/** A new agent that refuses the member's file would leave a primary to its guard, so the file is checked first. */
export function replaceAgent(unit: string): string {
  const mainPid = shellCommand('systemctl', 'show', '--property=MainPID', '--value', unit);
  const signal = shellCommand('systemctl', 'kill', '--kill-who=main', '--signal=USR2', unit);
  return `kornak --check-upgrade "$(${mainPid})" && ${signal}`;
}

/** The members of a cluster are installed alike, so any of them can name the unit of one that is down. */
export function agentUnit({ members }: Pick<Snapshot, 'members'>): string {
  const unit = members.map(({ inspection }) => inspection?.agent_unit).find((name) => typeof name === 'string');
  return unit?.replace(/\.service$/, '') ?? 'kornak';
}

/** The fix for a timeout that no other evidence confirms as a failure. */
export function slowFix(hosts: string, cluster: string): Fix {
  return {
    fix: `It may only be slow. Check the load of ${hosts} and of this machine, and the network between them. Then ask again with more time.`,
    commands: [ctl('doctor', cluster, '--timeout', '60s')],
  };
}

/** Shows the recent log of one member. */
export function logsCommand(cluster: string, member: string): string {
  return ctl('logs', cluster, '--member', member, '--since', '10m');
}

export const END_SESSION =
  'Check what the session does, and end it if it is not needed. That rolls back its transaction.';

/** Lists the sessions of a member, and ends the one with `pid`. */
export function sessionCommands(cluster: string, member: string, pid: number | undefined): readonly string[] {
  const list = ctl('sessions', cluster, '--member', member);
  return pid === undefined ? [list] : [list, ctl('sessions', 'end', cluster, '--member', member, '--pid', String(pid))];
}

/** A fix that runs `sql` on a member as the superuser. `kornakctl query` takes no login from a configuration file. */
export function sqlFix(
  { cluster, members }: Snapshot,
  member: string,
  { fix, sql, database }: { readonly fix: string; readonly sql: string; readonly database?: string },
): Fix {
  const inspected = members.filter(({ inspection }) => inspection !== undefined);
  const host = inspected.find(({ name }) => name === member) ?? inspected[0];
  const { username = 'postgres', password_file: file = null } = host?.inspection?.superuser ?? {};
  const place = ['--member', member, ...(database === undefined ? [] : ['--dbname', database])];
  const query = ctl('query', cluster, ...place, '--username', username, '--command', oneLineSql(sql));
  if (host === undefined || file === null)
    return { fix: `${fix} The command asks for the password of ${username}.`, commands: [`${query} --password`] };
  return {
    fix: `${fix} Run the command as root on ${host.name}, which has the password file.`,
    commands: [`PGPASSWORD="$(${shellCommand('cat', file)})" ${query}`],
  };
}

export function editCommand(cluster: string, setting: string): string {
  return ctl('edit-config', cluster, '--set', setting);
}

/** Turns a hint from the error catalog into a sentence. */
export function sentence(text: string): string {
  return `${text.charAt(0).toUpperCase()}${text.slice(1)}${text.endsWith('.') ? '' : '.'}`;
}
