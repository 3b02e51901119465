import { shellCommand } from '../../text.ts';
import type { Evidence } from '../evidence.ts';
import type { Finding } from '../report.ts';

export type Check = (evidence: Evidence) => readonly Finding[];

export function ctl(...words: readonly string[]): string {
  return shellCommand('kornakctl', ...words);
}

export function restartEtcd({ etcdUnit }: Pick<Evidence, 'etcdUnit'>): string {
  return shellCommand('systemctl', 'restart', etcdUnit);
}

/** Shows the recent log of one member. */
export function logsCommand(cluster: string, member: string): string {
  return ctl('logs', cluster, '--member', member, '--since', '10m');
}

export function sqlCommand(cluster: string, member: string, sql: string): string {
  return ctl('query', cluster, '--member', member, '--username', 'postgres', '--command', sql);
}

export function editCommand(cluster: string, setting: string): string {
  return ctl('edit-config', cluster, '--set', setting);
}

/** Turns a hint from the error catalog into a sentence. */
export function sentence(text: string): string {
  return `${text.charAt(0).toUpperCase()}${text.slice(1)}${text.endsWith('.') ? '' : '.'}`;
}

/** The commands that a hint quotes. */
export function commandsIn(hint: string): readonly string[] {
  return [...hint.matchAll(/"(kornakctl [^"]+)"/g)].map(([, command = '']) => command);
}
