// Runs one command on one node. It needs only kornakctl and bash there, so the node may have an older release.
// The command is started once, and never again on another node.
import { execFile } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { PassThrough } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { ownVersion } from '../../client/own-version.ts';
import type { Terminal } from '../../ctl/terminal/terminal.ts';
import { REMOTE_ERRORS } from '../../errors/ctl/remote.ts';
import { MONITOR_ERRORS } from '../../errors/features/monitor.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import { readClusterFile } from '../../setup/cluster-file/read-cluster-file.ts';
import { withConnections } from '../../setup/remote/connections.ts';
import { sshOptions } from '../../setup/remote/shell.ts';
import { Refusal } from '../../system/refusal.ts';
import { shellFile } from '../../system/shell-file.ts';
import { shellCommand } from '../../system/shell-quote.ts';
import { attach } from './attach.ts';
import { chooseNode } from './choose-node.ts';
import { hasOption } from './invocation.ts';
import { type Job, prepareJob, type Request } from './job.ts';
import { type Connection, failureOf, nodeScript, sshArguments } from './node-script.ts';

const TRANSFER_MS = 600_000;
const COLLECTED_BYTES_MAX = 400 * 2 ** 20;
/** A shell adds the number of the signal that ended a command. */
const SIGNALLED = 128;

interface Run {
  readonly request: Request;
  readonly job: Job;
  readonly node: string;
  readonly connection: Connection;
}

/** Returns the command's exit code. */
export async function runOnNode(request: Request, terminal: Terminal): Promise<number> {
  const spec = await readClusterFile(request.file);
  const job = await prepareJob(request, spec.name, terminal);
  const warn = (text: string): void => terminal.talk(`Warning: ${text}`);
  const wish = { spec, on: request.globals.on, version: ownVersion(), isForWindow: request.name === 'setup window' };
  return withConnections(spec.ssh, false, async (shellFor, controlDir) => {
    terminal.progress('connecting to the nodes');
    // The dashboard only reads, but its operator can act on the cluster.
    const mayChange = job.mayChange || hasOption(request, '--operator');
    const { host, version } = await chooseNode({ ...wish, mayChange }, shellFor, warn);
    const options = sshOptions(spec.ssh, controlDir);
    const connection = { shell: shellFor(host), options, destination: host.sshHost ?? host.address };
    const run = { request, job, node: host.name, connection };
    const staging = stage(run);
    // Overlapping the two saves round trips. But after a failure to stage a change, it must be certain that nothing has run.
    if (job.mayChange || job.inputs.size > 0) await staging;
    terminal.progress(undefined);
    const [code] = await Promise.all([execute(run), staging]);
    if (code !== 0 && version !== wish.version)
      terminal.talk(`Note: this ran on ${host.name} with Kornak ${version}; this machine has ${wish.version}.`);
    if (!job.mayChange) return code;
    // These take longer to load than most commands take to run.
    const { saveChangedSecrets } = await import('./changed-secrets.ts');
    const readNode = async () => (await import('../../setup/observe/observe.ts')).readFacts(host, { spec, shellFor });
    const note = code === 0 ? await saveChangedSecrets({ request, job, spec, readNode }) : noteAfterFailure(code, run);
    if (note !== undefined) terminal.talk(note);
    return code;
  });
}

function noteAfterFailure(code: number, { request, node }: Run): string | undefined {
  if (code > SIGNALLED)
    return `Note: the command on ${node} was interrupted; what it had already started may continue.`;
  if (request.name !== 'secrets rotate' || hasOption(request, '--abort')) return undefined;
  return `Note: any file that this command wrote is on ${node}.`;
}

async function stage({ job, node, connection }: Run): Promise<void> {
  const list = (words: readonly string[]): string => words.map((word) => `${word}\0`).join('');
  const files = new Map<string, string | Buffer>([
    ['run.sh', shellFile('cli/remote/run.sh')],
    ['arguments', list(job.args)],
    ['environment', list(job.environment)],
  ]);
  for (const [path, text] of job.inputs) files.set(`files${path}`, text);
  if (job.output !== undefined) files.set('output', `${job.dir}/files${job.output.path}`);
  const pairs = [...files].flatMap(([name, text]) => [name, Buffer.from(text).toString('base64')]);
  const result = await connection.shell.run(nodeScript('cli/remote/stage.sh', job.dir, ...pairs), TRANSFER_MS);
  if (result.kind !== 'exited' || result.code !== 0)
    throw new Refusal(REMOTE_ERRORS.notStarted({ node, detail: failureOf(result) }));
}

async function execute(run: Run): Promise<number> {
  const { request, job, node, connection } = run;
  const { output } = job;
  // The stream that says "Wrote FILE" is held back until the file is here.
  const heldName = output?.kind === 'bundle' ? 'stderr' : 'stdout';
  const held = new PassThrough();
  const heldBytes = buffer(held);
  const sinks = { stdout: process.stdout, stderr: process.stderr, ...(output && { [heldName]: held }) };
  const code = await attach(job, connection, sinks);
  if (code === undefined) {
    const values = { node, name: request.name, ctl: shellCommand('kornakctl', '-c', request.file) };
    throw new KornakError(job.mayChange ? REMOTE_ERRORS.outcomeUnknown(values) : REMOTE_ERRORS.contactLost(values));
  }
  if (output === undefined) return code;
  const files = await collect(run);
  if (code > SIGNALLED) return code;
  await save(files, output, hasOption(request, '--force'));
  held.end();
  process[heldName].write(await heldBytes);
  return code;
}

type Files = readonly (readonly [name: string, content: Buffer])[];

async function collect({ job, node, connection }: Run): Promise<Files> {
  const args = sshArguments(connection, ['-T'], ['bash', '-s', job.dir]);
  const running = promisify(execFile)('ssh', args, { maxBuffer: COLLECTED_BYTES_MAX, timeout: TRANSFER_MS });
  running.child.stdin?.on('error', () => undefined).end(shellFile('cli/remote/collect.sh'));
  const { stdout } = await running.catch((error: unknown) => {
    throw new Refusal(REMOTE_ERRORS.notCollected({ node, detail: String(error).trim().split('\n').at(-1) ?? '' }));
  });
  const fields = stdout.split('\0');
  return fields.flatMap((name, index) => {
    if (index % 2 === 0) return [];
    if (name.split('/').includes('..'))
      throw new Refusal(REMOTE_ERRORS.notCollected({ node, detail: 'a name leads out of the directory' }));
    return [[name, Buffer.from(fields[index + 1] ?? '', 'base64')] as const];
  });
}

async function save(files: Files, { kind, path }: NonNullable<Job['output']>, isForced: boolean): Promise<void> {
  if (kind === 'directory') {
    const texts = files.map(([name, content]) => [name, content.toString()] as const);
    await (await import('../../features/alerts/cli/generate.ts')).writeAll(path, texts, isForced);
  } else if (files[0] !== undefined)
    await writeFile(path, files[0][1], { flag: 'wx', mode: 0o600 }).catch((error: unknown) => {
      throw new Refusal(MONITOR_ERRORS.bundleFailed({ path, detail: String(error) }));
    });
}
