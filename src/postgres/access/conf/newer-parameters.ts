// The parameters that the agent sets by itself, and that older versions of PostgreSQL refuse to start with.
import { isWrittenByUs } from './postgresql-conf.ts';

const SINCE = { synchronized_standby_slots: 17, hosts_file: 19 };

export function hasParameter(name: keyof typeof SINCE, majorVersion: number): boolean {
  return majorVersion >= SINCE[name];
}

/**
 * A generated postgresql.conf as it would be for this version, with the same line numbers. The agent's own values precede the first
 * empty line, and a user's follow it.
 */
export function withoutNewerParameters(conf: string, majorVersion: number): string {
  const unknown = Object.entries(SINCE).flatMap(([name, since]) => (majorVersion < since ? [`${name} = `] : []));
  const lines = conf.split('\n');
  const end = isWrittenByUs(conf) ? lines.indexOf('') : 0;
  return lines.map((line, at) => (at < end && unknown.some((start) => line.startsWith(start)) ? '' : line)).join('\n');
}
