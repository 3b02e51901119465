// A program that runs one unit as systemd would: directories, user, readiness, restart policy and stop signal.
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { runLines, startLine } from './unit-command.ts';
import { readUnit, setting, type Unit } from './unit-file.ts';
import { STATE_DIR, type UnitState, writeState } from './unit-state.ts';

type Call = (...args: readonly (number | Buffer)[]) => number;

const AF_UNIX = 1;
const SOCK_DGRAM_CLOEXEC = 2 | 0x8_00_00;
const MSG_DONTWAIT = 0x40;
/** systemd's default StartLimitBurst within StartLimitIntervalSec. */
const START_LIMIT = { burst: 5, withinMs: 10_000 };

const name = process.argv[2] ?? '';
const unit: Unit = readUnit(name) ?? new Map();
const socketPath = `${STATE_DIR}/${name}.notify`;
const stop = new AbortController();
let mainPid = 0;

function publish(active: UnitState['active']): void {
  writeState(name, { active, mainPid, supervisorPid: process.pid });
}

/** Node.js has no Unix datagram sockets, so this uses the C library. */
async function listenForReadiness(): Promise<void> {
  const library = (await import('koffi')).default.load(null);
  const fd = (library.func('int socket(int, int, int)') as Call)(AF_UNIX, SOCK_DGRAM_CLOEXEC, 0);
  const address = Buffer.concat([Buffer.from(Uint16Array.of(AF_UNIX).buffer), Buffer.from(socketPath)]);
  rmSync(socketPath, { force: true });
  (library.func('int bind(int, void *, unsigned int)') as Call)(fd, address, address.length);
  chmodSync(socketPath, 0o666);
  const receive = library.func('long recv(int, void *, size_t, int)') as Call;
  const message = Buffer.alloc(4096);
  setInterval(() => {
    for (let length = 0; (length = receive(fd, message, message.length, MSG_DONTWAIT)) > 0;)
      if (/^READY=1$/m.test(message.toString('utf8', 0, length)) && !stop.signal.aborted) publish('active');
  }, 100).unref();
}

function createDirectories(): void {
  const user = setting(unit, 'User') ?? 'root';
  const parents = { RuntimeDirectory: '/run', StateDirectory: '/var/lib', LogsDirectory: '/var/log' };
  for (const [key, parent] of Object.entries(parents)) {
    const access = ['-o', user, '-g', setting(unit, 'Group') ?? user, '-m', setting(unit, `${key}Mode`) ?? '0755'];
    for (const dir of unit.get(key) ?? []) execFileSync('install', ['-d', ...access, `${parent}/${dir}`]);
  }
}

/** Returns the exit code, or null after a signal. */
async function runOnce(): Promise<number | null> {
  if (!(await runLines(unit, 'ExecStartPre'))) return 1;
  const isNotify = setting(unit, 'Type') === 'notify';
  const child = startLine(unit, setting(unit, 'ExecStart') ?? '', isNotify ? { NOTIFY_SOCKET: socketPath } : {});
  mainPid = child.pid ?? 0;
  publish(isNotify ? 'activating' : 'active');
  const terminate = (): void => void child.kill((setting(unit, 'KillSignal') ?? 'SIGTERM') as NodeJS.Signals);
  stop.signal.addEventListener('abort', terminate);
  const [code] = (await once(child, 'exit')) as [number | null];
  stop.signal.removeEventListener('abort', terminate);
  mainPid = 0;
  return code;
}

function shouldRestart(code: number | null): boolean {
  const lists = (key: string): boolean => (setting(unit, key) ?? '').split(' ').includes(String(code));
  if (stop.signal.aborted || lists('RestartPreventExitStatus')) return false;
  const policy = setting(unit, 'Restart');
  const hasFailed = code !== 0 && !lists('SuccessExitStatus');
  return lists('RestartForceExitStatus') || policy === 'always' || (policy === 'on-failure' && hasFailed);
}

async function runService(): Promise<boolean> {
  const delay = setting(unit, 'RestartSec') ?? '100ms';
  const starts: number[] = [];
  for (;;) {
    starts.push(performance.now());
    const code = await runOnce();
    if (!shouldRestart(code)) return code === 0 || stop.signal.aborted;
    const recent = starts.filter((atMs) => performance.now() - atMs < START_LIMIT.withinMs);
    if (recent.length >= START_LIMIT.burst && setting(unit, 'StartLimitIntervalSec') !== '0') return false;
    publish('activating');
    await sleep(Number.parseFloat(delay) * (delay.endsWith('ms') ? 1 : 1000));
    if (stop.signal.aborted) return true;
  }
}

async function runOneshot(): Promise<boolean> {
  if (!(await runLines(unit, 'ExecStart'))) return false;
  publish('active');
  await sleep(2 ** 31 - 1, undefined, { signal: stop.signal }).catch(() => undefined);
  return runLines(unit, 'ExecStop');
}

process.on('SIGTERM', () => {
  publish('deactivating');
  stop.abort();
});
try {
  createDirectories();
  if (setting(unit, 'Type') === 'notify') await listenForReadiness();
  publish((await (setting(unit, 'Type') === 'oneshot' ? runOneshot() : runService())) ? 'inactive' : 'failed');
} catch (error) {
  console.error(error);
  publish('failed');
}
