// A program that stands in for systemctl where systemd is not PID 1. It reads the real unit files. It has no dependencies
// between units, no sandboxing and no cgroups.
import { spawn } from 'node:child_process';
import { mkdirSync, openSync, readdirSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { holdsWithin } from '../../src/local/wait.ts';
import { runLines } from './unit-command.ts';
import { readUnit, type Unit, unitPath } from './unit-file.ts';
import { readState, unitLog, writeState } from './unit-state.ts';

const WANTED = '/etc/systemd/system/multi-user.target.wants';
const JOB_MS = 90_000;

const args = process.argv.slice(2);
const [verb = '', ...names] = args.filter((arg) => !arg.startsWith('-'));
const units = names.map((name) => (name.endsWith('.service') ? name : `${name}.service`));

function installed(name: string): Unit {
  const unit = readUnit(name);
  if (unit === undefined) throw new Error(`Unit ${name} not found.`);
  return unit;
}

function isStopped(name: string): boolean {
  return ['inactive', 'failed'].includes(readState(name).active);
}

async function start(name: string): Promise<void> {
  installed(name);
  if (isStopped(name)) {
    const log = openSync(unitLog(name), 'a');
    const program = join(import.meta.dirname, 'supervise-unit.js');
    const supervisor = spawn(process.execPath, [program, name], { detached: true, stdio: ['ignore', log, log] });
    writeState(name, { active: 'activating', mainPid: 0, supervisorPid: supervisor.pid ?? 0 });
    supervisor.unref();
  }
  if (args.includes('--no-block')) return;
  await holdsWithin(() => readState(name).active !== 'activating', JOB_MS);
  if (readState(name).active !== 'active') throw new Error(`Job for ${name} failed.`);
}

async function stop(name: string): Promise<void> {
  if (isStopped(name)) return;
  process.kill(readState(name).supervisorPid, 'SIGTERM');
  if (!(await holdsWithin(() => isStopped(name), JOB_MS))) throw new Error(`Job for ${name} timed out.`);
}

async function reload(name: string): Promise<void> {
  const unit = installed(name);
  const { active, mainPid } = readState(name);
  if (active !== 'active' || !unit.has('ExecReload')) throw new Error(`${name} cannot be reloaded.`);
  if (!(await runLines(unit, 'ExecReload', { MAINPID: String(mainPid) }))) throw new Error(`Job for ${name} failed.`);
}

function show(name: string): void {
  const { active, mainPid } = readState(name);
  const isEnabled = readdirSync(WANTED).includes(name);
  const fileState = unitPath(name) === undefined ? '' : isEnabled ? 'enabled' : 'disabled';
  const all = { Id: name, ActiveState: active, UnitFileState: fileState, MainPID: mainPid };
  const asked = args.flatMap((arg) => /^--property=(.*)/.exec(arg)?.[1]?.split(',') ?? []);
  for (const [key, value] of Object.entries(all))
    if (asked.includes(key)) console.log(args.includes('--value') ? String(value) : `${key}=${value}`);
  if (name !== units.at(-1)) console.log('');
}

const VERBS: Readonly<Record<string, (name: string) => Promise<void> | void>> = {
  start,
  stop,
  reload,
  show,
  async restart(name) {
    await stop(name);
    await start(name);
  },
  enable(name) {
    installed(name);
    rmSync(join(WANTED, name), { force: true });
    symlinkSync(unitPath(name) ?? '', join(WANTED, name));
  },
  disable: (name) => rmSync(join(WANTED, name), { force: true }),
  // Units are read at each use.
  'daemon-reload': () => undefined,
};

try {
  mkdirSync(WANTED, { recursive: true });
  const run = VERBS[verb];
  if (run === undefined) throw new Error(`The lab's systemctl does not implement "${verb}".`);
  for (const name of units) await run(name);
} catch (error) {
  console.error(error instanceof Error ? error.message : error);
  process.exitCode = 1;
}
