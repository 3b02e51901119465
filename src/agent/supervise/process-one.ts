// Process 1 of a container inherits every orphan and must reap it. Node.js waits only for the children that it started, so
// zombies would pile up. A shell does the reaping instead, with the agent as its child.
import { spawn, spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { constants } from 'node:os';

const SHELL = '/bin/sh';
const FORWARDED = ['SIGTERM', 'SIGINT', 'SIGHUP', 'SIGUSR2'] as const;

/** While a shell waits for one child, it reaps all others. A trapped signal interrupts `wait` with a status above 128. */
const REAPER = `
"$@" &
agent=$!
for signal in ${FORWARDED.map((name) => name.slice('SIG'.length)).join(' ')}; do
  trap "interrupted=1; kill -$signal $agent 2>/dev/null" $signal
done
while interrupted=; wait $agent; status=$?; [ -n "$interrupted" ] && [ $status -gt 128 ]; do :; done
exit $status
`;

/** The number of the system call prctl(2), by `process.arch`. */
const PRCTL: Readonly<Record<string, number>> = {
  x64: 157,
  arm64: 167,
  riscv64: 167,
  loong64: 167,
  ppc64: 171,
  arm: 172,
  ia32: 172,
  s390x: 172,
};
const PR_SET_CHILD_SUBREAPER = 36;

/** Runs `command` below a reaper and resolves with its exit code. Undefined if this machine offers no way to reap. */
export function runBelowReaper(command: readonly string[]): Promise<number> | undefined {
  if (!existsSync(SHELL)) return undefined;
  const reaper = [SHELL, '-c', REAPER, 'kornak-init', ...command];
  // From Node.js 22.15 on, the shell can replace this process. The call does not return.
  const newer: NodeJS.Process & { execve?: (file: string, args: string[], env: NodeJS.ProcessEnv) => void } = process;
  newer.execve?.(SHELL, reaper, process.env);
  return runAsSubreaper(reaper);
}

/** A subreaper inherits the orphans among its descendants. Perl can make that system call, and the attribute survives exec. */
function runAsSubreaper(reaper: readonly string[]): Promise<number> | undefined {
  const prctl = PRCTL[process.arch];
  if (prctl === undefined) return undefined;
  const becomeSubreaper = `syscall(${prctl}, ${PR_SET_CHILD_SUBREAPER}, 1, 0, 0, 0) == 0 or exit 1;`;
  // Without this variable, Perl warns about locales that are not installed.
  const env = { ...process.env, PERL_BADLANG: '0' };
  if (spawnSync('perl', ['-e', becomeSubreaper], { env, timeout: 5_000 }).status !== 0) return undefined;
  const script = `${becomeSubreaper} delete $ENV{PERL_BADLANG}; exec @ARGV or die $!`;
  const child = spawn('perl', ['-e', script, '--', ...reaper], { env, stdio: 'inherit' });
  for (const signal of FORWARDED) process.on(signal, () => child.kill(signal));
  return new Promise((resolve, reject) => {
    child.once('error', reject);
    child.once('exit', (code, signal) => resolve(code ?? 128 + constants.signals[signal ?? 'SIGKILL']));
  });
}
