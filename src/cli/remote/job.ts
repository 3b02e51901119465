// Turns a command line into what a node needs to run it.
import { randomInt, randomUUID } from 'node:crypto';
import { createReadStream, existsSync } from 'node:fs';
import { isAbsolute, join, resolve } from 'node:path';
import { OPERATOR_VARIABLE, operatorName, userName } from '../../client/operator-identity.ts';
import { DASHBOARD_PORT } from '../../config/features/dashboard.ts';
import type { GlobalOptions } from '../../ctl/command-definition.ts';
import type { PathUse, Placement } from '../../ctl/option-types.ts';
import { NO_PREPARE_VARIABLE } from '../../ctl/prepare-option.ts';
import type { Terminal } from '../../ctl/terminal/terminal.ts';
import { CTL_ERRORS } from '../../errors/ctl.ts';
import { REMOTE_ERRORS } from '../../errors/ctl/remote.ts';
import { MONITOR_ERRORS } from '../../errors/features/monitor.ts';
import { AGENT_ROLES } from '../../features/admin/agent-roles.ts';
import { PATHS } from '../../setup/render/layout.ts';
import { readInput } from '../../system/read-input.ts';
import { Refusal } from '../../system/refusal.ts';
import { bindBriefly } from '../../system/tcp-probe.ts';
import { declarationOf, declaredOption } from '../add-command.ts';
import { hasOption, type Invocation } from './invocation.ts';

export interface Request extends Invocation {
  /** The cluster file. */
  readonly file: string;
  readonly globals: GlobalOptions;
}

export interface Job {
  /** A private directory in the node's memory. A local path has its copy at DIR/files/PATH. */
  readonly dir: string;
  readonly args: string[];
  readonly environment: string[];
  /** Contents by absolute local path. */
  readonly inputs: Map<string, string | Buffer>;
  output?: { readonly kind: 'bundle' | 'directory'; readonly path: string };
  tunnel?: { readonly local: number; readonly remote: number };
  /** What the command may read from standard input. */
  readonly input: 'nothing' | 'text' | 'password';
  readonly mayChange: boolean;
}

/** Every command gets these. They are listed by name, because other KORNAK_ variables hold secrets, paths or a member's settings. */
const SWITCHES = ['NO_COLOR', NO_PREPARE_VARIABLE];

/** Reads the local files, and contacts no host. Throws Refusal if the command cannot run from this machine. */
export async function prepareJob(request: Request, cluster: string, terminal: Terminal): Promise<Job> {
  const { name, command, options, globals } = request;
  checkPlacement(request);
  const job: Job = {
    dir: `/run/kornakctl-${randomUUID()}`,
    args: [...globalArguments(globals), ...name.split(' ')],
    environment: environmentOf(request),
    inputs: new Map(),
    input: name === 'psql' ? psqlInputOf(request) : inputOf(request),
    mayChange: mayChange(request),
  };
  const context = { request, job, terminal };
  for (const { flag, value = flag === '--bundle' ? bundleName(cluster, terminal.now()) : undefined } of options)
    job.args.push(
      value === undefined
        ? flag
        : `${flag}=${await valueOnNode(flag, await withoutPassword(flag, value, context), context)}`,
    );
  if (name === 'connect') await addCaFile(cluster, context);
  if (name === 'dashboard') await addTunnel(context);
  if (command.args.length > 0) job.args.push('--');
  for (const [index, value] of command.args.entries())
    job.args.push(await valueOnNode(command.registeredArguments[index]?.name() ?? '', value, context));
  return job;
}

function globalArguments({ insecure, strictExit }: GlobalOptions): readonly string[] {
  return ['-c', PATHS.member, insecure === true ? '--insecure' : [], strictExit === true ? '--strict-exit' : []].flat();
}

function mayChange(request: Request): boolean {
  return placementOf(request) !== 'reads' && !hasOption(request, '--dry-run');
}

/** An option's placement replaces the command's. */
function placementOf({ command, options }: Request): Placement {
  const [ofOption] = options.flatMap(({ flag }) => declaredOption(command, flag)?.placement ?? []);
  return ofOption ?? declarationOf(command).placement ?? { instead: 'run it as root on a node' };
}

function checkPlacement(request: Request): void {
  const { name, command, globals } = request;
  const placement = placementOf(request);
  if (typeof placement === 'object') throw new Refusal(REMOTE_ERRORS.notFromHere({ what: name, ...placement }));
  if ((globals.dcs ?? globals.dcsUrl) !== undefined)
    throw new Refusal(REMOTE_ERRORS.notFromHere({ what: '-d', instead: 'leave out -d, and unset DCS_URL' }));
  if (globals.on !== undefined) return;
  if (placement === 'oneNode' && !hasOption(request, '--member')) throw new Refusal(REMOTE_ERRORS.needsNode({ name }));
  // These arguments go to a command that only the operation's record names, so any of them may be a path.
  if (/^operations (resume|undo)$/.test(name) && command.args.some((word, at) => at > 0 || /^-|[./]/.test(word))) {
    const instead = 'run the operation\'s own command, such as "kornakctl setup apply FILE", or add --on NODE';
    throw new Refusal(REMOTE_ERRORS.notFromHere({ what: `${name} -- ARGUMENTS`, instead }));
  }
}

/** ssh reads all input that it is given. That would end a shell's `while read` loop, or take the keys from a pager. */
function inputOf(request: Request): Job['input'] {
  const { name, command, options } = request;
  const lacks = (flag: string): boolean =>
    command.options.some(({ long }) => long === flag) && !hasOption(request, flag);
  const passwordFile = options.findLast(({ flag }) => flag === '--password-file')?.value;
  if (hasOption(request, '--password', '--password-stdin') || passwordFile === '-') return 'password';
  if (lacks('--password-file') && lacks('--password-stdin')) return 'password';
  const namesStdin = [...options.map(({ value }) => value), ...command.args].includes('-');
  const mayPrompt = lacks('--force') || name === 'remove';
  return namesStdin || mayPrompt ? 'text' : 'nothing';
}

/** psql reads standard input if it has no other commands, or if one of them names it, as COPY FROM STDIN does. */
function psqlInputOf(request: Request): Job['input'] {
  const words = [...request.options.map(({ value = '' }) => value), ...request.command.args];
  const hasCommands = hasOption(request, '--command', '--file', '--list');
  return !hasCommands || words.some((word) => /^-$|stdin/i.test(word)) ? 'text' : 'nothing';
}

function environmentOf({ command }: Request): string[] {
  const { env } = process;
  const passed = ['EDITOR', ...SWITCHES, ...(declarationOf(command).environment ?? [])];
  // "03:00" must mean what it means here. A TZ that names a file would name the node's file.
  const zone = /^[^:/]/.test(env['TZ'] ?? '') ? env['TZ'] : Intl.DateTimeFormat().resolvedOptions().timeZone;
  return [
    `TZ=${zone ?? 'UTC'}`,
    `SUDO_USER=${env['SUDO_USER'] ?? userName()}`,
    `${OPERATOR_VARIABLE}=${operatorName()}`,
    ...passed.flatMap((key) => (env[key] === undefined ? [] : `${key}=${env[key]}`)),
  ];
}

function bundleName(cluster: string, now: Date): string {
  return `kornak-${cluster}-${now.toISOString().replaceAll(/[-:]|\.\d+/g, '')}.tar.gz`;
}

interface Context {
  readonly request: Request;
  readonly job: Job;
  readonly terminal: Terminal;
}

/** Moves the password in an import's URL to the environment, so that it is in the process list of neither machine. */
async function withoutPassword(flag: string, value: string, { request, job }: Context): Promise<string> {
  if (request.name !== 'import' || flag !== '--from') return value;
  const { readSource } = await import('../../features/import/source/defaults.ts');
  const { url, password } = await readSource(value);
  if (password === undefined) return url;
  process.title = 'kornakctl import';
  job.environment.push(`PGPASSWORD=${password}`);
  return url;
}

/** The value of an option or argument for the node. Adds the files that it names to the job. */
async function valueOnNode(key: string, value: string, context: Context): Promise<string> {
  const { request } = context;
  const { path: use = 'text' } =
    declaredOption(request.command, key) ?? declarationOf(request.command).arguments?.[key] ?? {};
  if (use === 'text' || (['input', 'script'].includes(use) && value === '-')) return value;
  if (use === 'onNode' || use === 'onMember') return checkedNodePath(key, value, use === 'onMember', request);
  return addLocalPath(use, value, context);
}

/** Adds a path on this machine to the job, and returns the path of its copy. */
async function addLocalPath(
  use: Exclude<PathUse, 'text' | 'onNode' | 'onMember'>,
  value: string,
  context: Context,
): Promise<string> {
  const { job, terminal } = context;
  const path = resolve(value);
  if (use === 'input') job.inputs.set(path, await terminal.read(value));
  else if (use === 'script') job.inputs.set(path, await readScript(path));
  else if (use === 'passwords') await addPasswords(path, context);
  else if (use === 'bundle' && existsSync(path))
    throw new Refusal(MONITOR_ERRORS.bundleFailed({ path, detail: 'the file exists' }));
  else job.output = { kind: use, path };
  return `${job.dir}/files${path}`;
}

function readScript(file: string): Promise<Buffer> {
  return readInput(createReadStream(file), file).catch((error: unknown) => {
    throw new Refusal(CTL_ERRORS.fileUnreadable({ file, detail: String(error) }));
  });
}

function checkedNodePath(flag: string, path: string, takesMember: boolean, request: Request): string {
  const isChosen = request.globals.on !== undefined || (takesMember && hasOption(request, '--member', '--overwrite'));
  if (isChosen && isAbsolute(path)) return path;
  throw new Refusal(REMOTE_ERRORS.pathOnNode({ flag, path, option: takesMember ? '--member' : '--on' }));
}

/** The command itself reports a file that it needs and does not find. */
async function addPasswords(dir: string, { job, terminal }: Context): Promise<void> {
  for (const path of AGENT_ROLES.map((role) => join(dir, `${role}.password`)))
    if (existsSync(path)) job.inputs.set(path, await terminal.read(path));
}

async function addCaFile(cluster: string, { request, job, terminal }: Context): Promise<void> {
  if (hasOption(request, '--ca-file')) return;
  const { secretsDirOf } = await import('../../setup/credentials/directory.ts');
  const { encryptedFileOf } = await import('../../setup/credentials/encrypted-file.ts');
  const dir = secretsDirOf(request.file, cluster);
  const path = join(dir, 'ca.crt');
  if (existsSync(encryptedFileOf(dir)))
    terminal.talk(`Note: after a clone or a pull, "kornakctl setup sync-secrets FILE" updates ${path}`);
  else if (!existsSync(path)) terminal.talk(`Warning: ${path} is missing; copy ${PATHS.authority} from a node`);
  job.args.push(`--ca-file=${path}`);
}

async function addTunnel({ request, job }: Context): Promise<void> {
  const { port } = request.command.opts<{ port?: number }>();
  const local = await (port === undefined ? freePort(DASHBOARD_PORT).catch(() => freePort(0)) : freePort(port));
  // Below the range from which the kernel assigns ports to connections.
  job.tunnel = { local, remote: randomInt(20_000, 32_000) };
  job.args.push(`--port=${job.tunnel.remote}`);
}

function freePort(wanted: number): Promise<number> {
  return bindBriefly({ host: '127.0.0.1', port: wanted }).catch((error: unknown) => {
    throw new Refusal(REMOTE_ERRORS.portInUse({ port: wanted, detail: String(error) }));
  });
}
