// Runs a job once it is staged, and connects it to this process's input, output and signals.
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import type { Readable, Writable } from 'node:stream';
import { isatty } from 'node:tty';
import type { Job } from './job.ts';
import { type Connection, nodeScript, sshArguments } from './node-script.ts';

/** What precedes it in the output is the login shell's. */
const STARTED = 'kornakctl-started;';
const SSH_FAILED = 255;
const SIGNAL_MS = 15_000;
const PS_MS = 5_000;
/** Runs run.sh once stage.sh has finished, or gives up after a minute. Its first argument is the job's directory. */
const WHEN_READY = `until [ -e "$1/ready" ]; do [ $SECONDS -lt 60 ] || exit ${SSH_FAILED}; sleep 0.005; done; . "$1/run.sh"`;
const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

interface Sinks {
  readonly stdout: Writable;
  readonly stderr: Writable;
}

/** Returns the exit code, or undefined if contact with the command was lost. */
export async function attach(job: Job, connection: Connection, sinks: Sinks): Promise<number | undefined> {
  // A terminal on the node merges stdout and stderr, so it is used only if both go to the terminal here.
  const hasKeyboard = isatty(0) && isInForeground();
  const hasTerminal = hasKeyboard && isatty(1) && isatty(2) && job.output === undefined;
  const hidesInput = hasKeyboard && !hasTerminal && job.input === 'password';
  if (hidesInput) stty('-echo');
  const child = startSsh(job, connection, hasTerminal);
  relay(child.stdout, localized(job, STARTED), sinks.stdout);
  relay(child.stderr, localized(job, ''), sinks.stderr);
  try {
    return await exitOf(child, job, connection);
  } finally {
    child.stdin?.destroy();
    child.kill();
    if (hidesInput) stty('echo');
  }
}

function startSsh({ dir, input, tunnel, mayChange }: Job, connection: Connection, hasTerminal: boolean): ChildProcess {
  const flags = hasTerminal ? ['-q', '-t', '-e', 'none'] : ['-T'];
  if (tunnel !== undefined)
    flags.push('-o', 'ExitOnForwardFailure=yes', '-L', `127.0.0.1:${tunnel.local}:127.0.0.1:${tunnel.remote}`);
  // A change runs to its end if the connection is lost, but a dashboard or a watch must not stay behind.
  const onEndOfInput = hasTerminal || mayChange || input !== 'nothing' ? 'continue' : 'hangup';
  const args = sshArguments(connection, flags, ['bash', '-c', WHEN_READY, 'run.sh', dir, STARTED, onEndOfInput]);
  if (hasTerminal) return spawn('ssh', args, { stdio: ['inherit', 'pipe', 'pipe'] });
  // In this process group, Ctrl-C would end ssh and leave the command running.
  const child = spawn('ssh', args, { detached: true });
  // The command need not read all of its input.
  child.stdin.on('error', () => undefined);
  if (input !== 'nothing') process.stdin.pipe(child.stdin);
  else if (onEndOfInput === 'continue') child.stdin.end();
  return child;
}

/** Passes signals on to the command. Stops waiting if that fails, or at the second Ctrl-C. */
function exitOf(child: ChildProcess, { dir }: Job, { shell }: Connection): Promise<number | undefined> {
  return new Promise((resolve) => {
    let interrupts = 0;
    const end = (code?: number): void => {
      for (const name of SIGNALS) process.off(name, forward);
      resolve(code);
    };
    const send = async (name: string): Promise<void> => {
      const result = await shell.run(nodeScript('cli/remote/signal.sh', dir, name), SIGNAL_MS);
      if (result.kind !== 'exited' || result.code !== 0) end();
    };
    const forward = (name: string): void => {
      if (name === 'SIGINT') interrupts += 1;
      if (interrupts > 1) end();
      else void send(name);
    };
    for (const name of SIGNALS) process.on(name, forward);
    child.on('error', () => end()).on('close', (code) => end(code === null || code === SSH_FAILED ? undefined : code));
  });
}

/** If the reader closes the pipe, as `head` does, the command's output is closed too. */
function relay(source: Readable | null, filter: (chunk: Buffer) => Buffer, sink: Writable): void {
  source?.on('data', (chunk: Buffer) => {
    if (!sink.write(filter(chunk))) source.pause();
  });
  sink.on('drain', () => source?.resume()).once('error', () => source?.destroy());
}

/** Drops everything up to `marker`, and shows the local paths and port in place of the node's. */
function localized({ dir, tunnel }: Job, marker: string): (chunk: Buffer) => Buffer {
  let skipped: string | undefined = '';
  return (chunk) => {
    let text = chunk.toString('latin1');
    if (skipped !== undefined) {
      const seen: string = skipped + text;
      const at = seen.indexOf(marker);
      text = at < 0 ? '' : seen.slice(at + marker.length);
      skipped = at < 0 ? seen.slice(-marker.length) : undefined;
    }
    if (tunnel !== undefined) text = text.replace(`:${tunnel.remote}/`, `:${tunnel.local}/`);
    return Buffer.from(text.replaceAll(`${dir}/files`, ''), 'latin1');
  };
}

/** In the background, as under `timeout`, a process is stopped when it changes the terminal's mode. */
function isInForeground(): boolean {
  if (!existsSync('/proc/self/stat')) {
    const ps = spawnSync('ps', ['-o', 'pgid=', '-o', 'tpgid=', '-p', String(process.pid)], { timeout: PS_MS });
    return ps.status !== 0 || new Set(String(ps.stdout).trim().split(/\s+/)).size === 1;
  }
  const fields = readFileSync('/proc/self/stat', 'utf8')
    .replace(/^.*\) /s, '')
    .split(' ');
  const processGroup = fields[2];
  const foregroundGroup = fields[5];
  return processGroup === foregroundGroup;
}

function stty(mode: string): void {
  spawnSync('stty', [mode], { stdio: ['inherit', 'ignore', 'inherit'] });
}
