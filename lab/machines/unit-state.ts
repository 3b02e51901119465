// What the stand-in service manager knows about a running unit. Its supervisor writes this, and systemctl reads it.
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';

export interface UnitState {
  readonly active: 'activating' | 'active' | 'deactivating' | 'inactive' | 'failed';
  readonly mainPid: number;
  readonly supervisorPid: number;
}

export const STATE_DIR = '/run/systemd/system';

export function readState(name: string): UnitState {
  const path = `${STATE_DIR}/${name}.json`;
  if (!existsSync(path)) return { active: 'inactive', mainPid: 0, supervisorPid: 0 };
  return JSON.parse(readFileSync(path, 'utf8')) as UnitState;
}

export function writeState(name: string, state: UnitState): void {
  const temporary = `${STATE_DIR}/${name}.${process.pid}`;
  writeFileSync(temporary, JSON.stringify(state));
  renameSync(temporary, `${STATE_DIR}/${name}.json`);
}

export function unitLog(name: string): string {
  return `/var/log/${name}.log`;
}
