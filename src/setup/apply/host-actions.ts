// Packages, files and services.
import { readFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { SETUP_ERRORS } from '../../errors/features/setup.ts';
import { settingLines } from '../../features/routing/pgbouncer/config.ts';
import { deadlineIn, within } from '../../system/deadline.ts';
import { PROCESS_CLOCK } from '../../system/process-clock.ts';
import { Refusal } from '../../system/refusal.ts';
import { shellCommand, shellQuote } from '../../system/shell-quote.ts';
import { hostLabel } from '../cluster-file/cluster-spec.ts';
import { linesOf, sha256 } from '../observe/host-facts.ts';
import { unmaskStockScript } from '../observe/stock-services.ts';
import { misspelledParameters } from '../plan/preflight.ts';
import type { FileChange } from '../plan/step.ts';
import { SERVICES } from '../remote/services.ts';
import { printText } from '../remote/shell.ts';
import {
  binDir,
  CONFIG_DIR,
  PATHS,
  SECRETS_DIR,
  stateDirOf,
  TLS_DIR,
  type Unit,
  UNIT_DIR,
  UNITS,
} from '../render/layout.ts';
import type { ManagedFile } from '../render/managed-file.ts';
import type { StepRunner } from './step-runner.ts';

const INSTALL_MS = 1_800_000;
const UPLOADED = '/var/cache/kornak-setup.deb';
const UNATTENDED = 'DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1';
const APT = `${UNATTENDED} apt-get -q -y -o DPkg::Lock::Timeout=300`;
const APT_LOG = '/var/log/kornak-setup-apt.log';
const APT_REPORT_MS = 3_000;
/** What apt did last, without the addresses of the repositories. */
const APT_STATUS = String.raw`sed -nE 's/^Get:([0-9]+) .*/Downloading file \1/p; s/^((Unpacking|Setting up) [^ ]+|Waiting for cache lock).*/\1/p' ${APT_LOG} | tail -n 1`;
const AGENT_REPLACED_S = 30;

/** The agent writes into these when it renews certificates and rotates passwords. */
const DIRECTORY_OPTIONS: Readonly<Record<string, string>> = {
  [TLS_DIR]: '-o postgres -g postgres -m 755',
  [SECRETS_DIR]: '-o postgres -g postgres -m 700',
};

/** apt writes to a file, so that it finishes even if the connection is lost. */
export async function install(
  runner: StepRunner,
  packages: readonly string[],
  packageFile: string | undefined,
): Promise<void> {
  const script = [];
  if (packageFile !== undefined) {
    const { isOk, why } = runner.outcomeOf(await runner.context.shellFor(runner.host).upload(packageFile, UPLOADED));
    if (!isOk) await runner.fail(why);
    script.push(`echo '${sha256(await readFile(packageFile))}  ${UPLOADED}' | sha256sum --check --quiet`);
  }
  await runApt(runner, [
    ...script,
    `${APT} update >${APT_LOG} 2>&1 || :`,
    installScript([...packages, ...(packageFile === undefined ? [] : [UPLOADED])]),
    `rm -f ${UPLOADED}`,
  ]);
}

/** This also shows that apt can resolve the dependencies. */
export function download(runner: StepRunner, packages: readonly string[]): Promise<void> {
  return runApt(runner, [installScript(['--download-only', ...packages])]);
}

/** apt refuses to run after dpkg was interrupted. dpkg would fail without an answer to its question about an edited configuration file. */
function installScript(args: readonly string[]): string {
  const options = '--no-install-recommends --no-remove -o Dpkg::Options::=--force-confold';
  return `[ -z "$(ls /var/lib/dpkg/updates)" ] || ${UNATTENDED} dpkg --configure --pending --force-confold >>${APT_LOG} 2>&1 || :
    ${APT} install ${options} ${shellCommand(...args)} >>${APT_LOG} 2>&1 || { tail -n 8 ${APT_LOG} >&2; exit 1; }`;
}

async function runApt(runner: StepRunner, script: readonly string[]): Promise<void> {
  const installing = runner.change(script.join('\n'), INSTALL_MS).then(() => true);
  while ((await within(installing, deadlineIn(PROCESS_CLOCK, APT_REPORT_MS))) === undefined) {
    const result = await runner.context.shellFor(runner.host).run(APT_STATUS, APT_REPORT_MS);
    if (result.kind === 'exited') runner.context.report?.(result.stdout.trim());
  }
}

export async function checkParameters(runner: StepRunner): Promise<void> {
  const { spec, fixed } = runner.context;
  const { stdout } = await runner.try(`${binDir(fixed['postgresql.version'])}/postgres --describe-config | cut -f 1`);
  const [problem] = misspelledParameters(runner.host, spec, linesOf(stdout.toLowerCase()));
  if (problem !== undefined) throw new Refusal(problem);
}

export async function checkExtensions(runner: StepRunner, files: readonly string[]): Promise<void> {
  const present = linesOf((await runner.try(shellCommand('ls', ...files))).stdout);
  const missing = files.filter((path) => !present.includes(path)).join(', ');
  if (missing !== '')
    throw new Refusal(SETUP_ERRORS.extensionMissing({ host: hostLabel(runner.host), files: missing }));
}

/** PgBouncer cannot check a file, so this starts one that has only a private socket. */
export function pgbouncerTrialScript(settings: Readonly<Record<string, string>>): string {
  const config = ['[pgbouncer]', 'auth_type = any', ...settingLines(settings), 'unix_socket_dir = '].join('\n');
  return `dir=$(mktemp -d); trap 'rm -rf "$dir"' EXIT
    { ${printText(config)}; echo "$dir"; } > "$dir/trial.ini"; chown postgres "$dir"
    timeout 20 pgbouncer --user postgres "$dir/trial.ini" & trial=$!
    until [ -S "$dir/.s.PGSQL.6432" ]; do kill -0 $trial 2>/dev/null || exit 1; sleep 0.1; done
    kill $trial; wait $trial || :`;
}

/** Debian's package accepts an existing account, and creates its home directory. */
export function accountScript(uid: number, gid: number | undefined): string {
  return `getent group postgres || groupadd --system ${gid === undefined ? '' : `--gid ${gid}`} postgres
    useradd --system --uid ${uid} --gid postgres --home-dir /var/lib/postgresql --shell /bin/bash --comment PostgreSQL postgres`;
}

/** A shell test. Through such a link, postgres could have root give it any directory. */
function hasLinkOfPostgres(...paths: readonly string[]): string {
  return `grep -q '^ *l postgres ' <<< "$(${shellCommand('namei', '-o', ...paths)} 2>/dev/null)"`;
}

/** A restore renames the data directory, so postgres gets the parent if that is new. An existing parent keeps its owner. */
export function dataDirectoryScript(path: string): string {
  const parent = shellQuote(dirname(path));
  const create = 'install -d -o postgres -g postgres';
  const dirs = [path, stateDirOf(path)];
  return `if ${hasLinkOfPostgres(...dirs)}; then runuser -u postgres -- mkdir -p ${parent}; else
      [ -e ${parent} ] || ${create} -m 755 ${parent}
      runuser -u postgres -- test -w ${parent} -o -O ${parent} || ${create} -m 700 ${shellCommand(...dirs)}
    fi`;
}

/**
 * On a new machine, postgres does not exist until setup has installed it. A missing directory is not created, because it may be a share that
 * is not mounted. If chown fails, as on NFS with root_squash, doctor reports that the repository is not writable.
 */
export function repositoryDirectoryScript(path: string): string {
  const dir = shellQuote(`${path}/.`);
  return `if ! ${hasLinkOfPostgres(path)} &&
    [ "$(stat -c %u ${dir} 2>/dev/null)" = 0 ] && ! ls -A ${dir} | grep -qvxF lost+found; then chown postgres ${dir} || :; fi`;
}

/** Changes nothing unless every file is still as it was when the plan was made. */
export function filesScript(changes: readonly FileChange[], pending: readonly string[]): string {
  const checks = changes.map(({ path, before }) => {
    const test =
      before === undefined
        ? `[ ! -e ${shellQuote(path)} ]`
        : `[ "$(sha256sum < ${shellQuote(path)})" = '${before.sha256}  -' ]`;
    return `${test} || { echo ${shellQuote(`${path} has changed since the plan was made`)} >&2; exit 1; }`;
  });
  const dirs = [...new Set(changes.flatMap(({ path, after }) => (after === undefined ? [] : [dirname(path)])))];
  return [
    ...checks,
    ...(pending.length === 0
      ? []
      : [`mkdir -p ${PATHS.pending}`, shellCommand('touch', ...pending.map((name) => `${PATHS.pending}/${name}`))]),
    ...dirs.map((dir) => `[ -d ${dir} ] || install -d ${DIRECTORY_OPTIONS[dir] ?? '-m 755'} ${dir}`),
    ...changes.map(({ path, after }) => (after === undefined ? `rm -f ${shellQuote(path)}` : writeScript(after))),
    ...(changes.some(({ path }) => path.startsWith(UNIT_DIR)) ? [SERVICES.rereadUnits] : []),
  ].join('\n');
}

/** The temporary file is in a directory of root's, where postgres cannot replace it with a link. */
export function writeScript({ path, content, owner, mode }: ManagedFile): string {
  return [
    `new=$(mktemp ${path.startsWith(UNIT_DIR) ? UNIT_DIR : CONFIG_DIR}/.setup.XXXXXX)`,
    `${printText(content)} > "$new"`,
    `chmod ${mode.toString(8)} "$new"; chown -h ${owner}: "$new"; sync "$new"; mv -fT "$new" ${shellQuote(path)}`,
  ].join('\n');
}

export function startScript(unit: Unit): string {
  const start = unit === UNITS.etcd || unit === UNITS.agent ? SERVICES.startWithoutWaiting : SERVICES.start;
  const hasMarkers = `compgen -G '${PATHS.pending}/${unit}.*' >/dev/null`;
  return [
    `if ${hasMarkers} && [ "$(${SERVICES.activeState(unit)})" != active ]; then ${clearPending(unit)}; fi`,
    SERVICES.enable(unit),
    start(unit),
  ].join('\n');
}

export function reloadScript(unit: Unit): string {
  return `${SERVICES.reload(unit)}\n${clearPending(unit, 'reload')}`;
}

export function restartScript(unit: Unit): string {
  return [SERVICES.rereadUnits, SERVICES.restart(unit), clearPending(unit)].join('\n');
}

export function stopScript(unit: Unit): string {
  return [SERVICES.stop(unit), SERVICES.disable(unit), unmaskStockScript(unit), clearPending(unit)].join('\n');
}

/**
 * SIGUSR2 replaces the agent and leaves PostgreSQL running. An agent refuses it during an operation or with an armed watchdog. That
 * is no error, because agents also discover new etcd members by themselves.
 */
export async function replaceAgent(runner: StepRunner): Promise<void> {
  const unit = UNITS.agent;
  const output = await runner.change(
    `old=$(${SERVICES.mainPid(unit)}); [ "$old" -gt 0 ]
    for attempt in $(seq 0 ${AGENT_REPLACED_S * 4}); do
      [ -d "/proc/$old" ] || break
      [ $((attempt % 40)) != 0 ] || kill -USR2 "$old"
      sleep 0.25
    done
    if [ -d "/proc/$old" ]; then echo refused; fi
    ${clearPending(unit, 'restart')}`,
    undefined,
    unit,
  );
  if (output.includes('refused'))
    runner.context.warn(
      `the agent on ${runner.host.name} refused to restart, and keeps its old etcd settings; its log says why`,
    );
  const isActive = `[ "$(${SERVICES.activeState(unit)})" = active ] && ${reloadScript(unit).replace('\n', ' && ')}`;
  await runner.until(
    60_000,
    async () => ((await runner.try(isActive)).isOk ? undefined : 'the new agent is not ready'),
    unit,
  );
}

function clearPending(unit: Unit, action = '*'): string {
  return `rm -f ${PATHS.pending}/${unit}.${action}`;
}
