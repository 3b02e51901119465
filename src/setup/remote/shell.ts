// Runs scripts as root on a host, through the system's ssh and sudo. A script travels on standard input, so the secrets in it
// never appear in a process list.
import { spawn } from 'node:child_process';
import { createReadStream } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import { OPERATOR_VARIABLE, operatorName } from '../../client/operator-identity.ts';
import type { Pipes } from '../../client/record/remote-owner.ts';
import { shellQuote } from '../../system/shell-quote.ts';
import type { Host, SshSettings } from '../cluster-file/cluster-spec.ts';

export type ShellResult =
  | { readonly kind: 'exited'; readonly code: number; readonly stdout: string; readonly stderr: string }
  /** ssh failed or timed out. The script may have run, entirely or in part. */
  | { readonly kind: 'disconnected'; readonly why: string }
  | { readonly kind: 'noSudo'; readonly why: string };

export interface Channel extends Pipes {
  /** The end of the error output, including ssh's and sudo's, once the command has ended. */
  readonly errors?: Promise<string>;
  close(): void;
}

type OnLine = (line: string) => void;

export interface Shell {
  /** Runs a bash script with `set -eu`. Never rejects. `onErrorLine` gets the error output as it arrives. */
  run(script: string, timeoutMs: number, onErrorLine?: OnLine): Promise<ShellResult>;
  /** Copies a local file. Never rejects. */
  upload(localPath: string, remotePath: string): Promise<ShellResult>;
  /** Starts a command without secrets, and connects to its input and output. If it fails, its output just ends. */
  open(command: string): Channel;
  close(): Promise<void>;
}

const PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';
const SSH_FAILED = 255;
const UPLOAD_MS = 1_800_000;
const OUTPUT_CHARS_MAX = 16 * 2 ** 20;
/** The first line of output, once we are root. What comes before it is the login shell's. */
const STARTED = 'kornak-setup-started';

/** `controlDir` is a private directory for the socket of the shared connection. */
export function sshOptions(ssh: SshSettings, controlDir: string): readonly string[] {
  return [
    ...(ssh.configFile === undefined ? [] : ['-F', ssh.configFile]),
    ...(ssh.user === undefined ? [] : ['-l', ssh.user]),
    ...(ssh.port === undefined ? [] : ['-p', String(ssh.port)]),
    ...(ssh.identityFile === undefined ? [] : ['-i', ssh.identityFile]),
    ...[
      'BatchMode=yes',
      'ConnectTimeout=10',
      'ServerAliveInterval=5',
      'ServerAliveCountMax=4',
      'ControlMaster=auto',
      'ControlPersist=60',
      `ControlPath=${join(controlDir, '%C')}`,
    ].flatMap((option) => ['-o', option]),
  ];
}

export function sshShell(host: Host, ssh: SshSettings, controlDir: string): Shell {
  const args = [...sshOptions(ssh, controlDir), '-T'];
  const destination = ['--', host.sshHost ?? host.address];
  return {
    ...rootShell((command) => ['ssh', ...args, ...destination, `sh -c ${shellQuote(command)}`]),
    async close() {
      await exchange(['ssh', ...args, '-O', 'exit', ...destination], Readable.from([]), 5_000);
    },
  };
}

export function localShell(): Shell {
  return rootShell((command) => ['sh', '-c', command]);
}

/** `commandLine` gives the program and arguments that run a command on the host. */
export function rootShell(commandLine: (command: string) => readonly string[]): Shell {
  const rootLine = (command: string): readonly string[] => {
    const inner = `sh -c ${shellQuote(`echo ${STARTED}; ${command}`)}`;
    return commandLine(`if [ "$(id -u)" = 0 ]; then exec ${inner}; else exec sudo -n ${inner}; fi`);
  };
  const asRoot = async (
    command: string,
    input: Readable,
    timeoutMs: number,
    onErrorLine?: OnLine,
  ): Promise<ShellResult> => {
    const result = await exchange(rootLine(command), input, timeoutMs, onErrorLine);
    if (result.kind !== 'exited') return result;
    if (result.code === SSH_FAILED) return { kind: 'disconnected', why: result.stderr.trim() || 'connection closed' };
    const start = result.stdout.indexOf(`${STARTED}\n`);
    if (start < 0) return { kind: 'noSudo', why: result.stderr.trim() };
    return { ...result, stdout: result.stdout.slice(start + STARTED.length + 1) };
  };
  return {
    run: (script, timeoutMs, onErrorLine) =>
      asRoot('exec bash -s', Readable.from([complete(script)]), timeoutMs, onErrorLine),
    upload: (localPath, remotePath) =>
      asRoot(`cat > ${shellQuote(remotePath)}`, createReadStream(localPath), UPLOAD_MS),
    open: (command) => openProgram(rootLine(`cd /; PATH=${PATH} exec ${command}`)),
    close: () => Promise.resolve(),
  };
}

/** Starts a program on this machine. If it is missing, its output just ends. */
export function openProgram([program = '', ...args]: readonly string[]): Channel {
  const child = spawn(program, args, { stdio: 'pipe' });
  const errors = new Promise<string>((resolve) => {
    let text = '';
    child.stderr.setEncoding('utf8').on('data', (chunk: string) => (text = (text + chunk).slice(-4_096)));
    child.on('error', (error) => resolve(error.message)).on('close', () => resolve(text));
  });
  const close = (): void => {
    for (const pipe of [child.stdin, child.stdout, child.stderr]) pipe.destroy();
    child.unref();
  };
  return { input: child.stdout, output: child.stdin.on('error', () => undefined), errors, close };
}

/** bash reads a function to its end before it runs it, so a script that is cut short does nothing. */
export function complete(script: string, { keepsInput = false } = {}): string {
  // With --local, the operator's variables would conflict with our flags, or lead a client to another cluster.
  const unset = 'unset "${!ETCD@}" "${!PG@}" "${!PATRONI@}" DCS_URL';
  const variables = `LC_ALL=C.UTF-8 PATH=${PATH} ${OPERATOR_VARIABLE}=${shellQuote(operatorName())}`;
  const run = keepsInput ? 'main; exit' : 'main </dev/null';
  return `set -eu -o pipefail; ${unset}; export ${variables}; cd /; umask 022\nmain() {\n${script}\n}\n${run}\n`;
}

function exchange(
  [program = '', ...args]: readonly string[],
  input: Readable,
  timeoutMs: number,
  onErrorLine?: OnLine,
): Promise<ShellResult> {
  return new Promise((resolve) => {
    const child = spawn(program, args, { stdio: 'pipe' });
    const output = { stdout: '', stderr: '' };
    const giveUp = (why: string): void => {
      clearTimeout(timer);
      child.kill('SIGKILL');
      resolve({ kind: 'disconnected', why });
    };
    const timer = setTimeout(() => giveUp(`no answer within ${timeoutMs / 1000} s`), timeoutMs);
    for (const name of ['stdout', 'stderr'] as const)
      child[name].setEncoding('utf8').on('data', (chunk: string) => {
        output[name] += chunk;
        if (output[name].length > OUTPUT_CHARS_MAX) giveUp('too much output');
      });
    if (onErrorLine !== undefined) createInterface({ input: child.stderr }).on('line', onErrorLine);
    child.on('error', (error) => giveUp(`could not run ${program}: ${error.message}`));
    child.on('close', (code) => {
      clearTimeout(timer);
      resolve({ kind: 'exited', code: code ?? SSH_FAILED, ...output });
    });
    input.on('error', (error) => giveUp(error.message)).pipe(child.stdin.on('error', () => undefined));
  });
}

/** A command that prints `text`. printf is built into the shell, so the text stays out of the process list. */
export function printText(text: string): string {
  return `printf %s ${shellQuote(Buffer.from(text).toString('base64'))} | base64 -d`;
}
