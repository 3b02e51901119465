// Packages, files and services.
import { readFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { PREFLIGHT_ERRORS } from '../../errors/features/preflight.ts';
import { SETUP_ERRORS } from '../../errors/features/setup.ts';
import { deadlineIn, within } from '../../system/deadline.ts';
import { PROCESS_CLOCK } from '../../system/process-clock.ts';
import { Refusal } from '../../system/refusal.ts';
import { shellCommand, shellQuote } from '../../system/shell-quote.ts';
import { hostLabel } from '../cluster-file/cluster-spec.ts';
import { linesOf, sha256 } from '../observe/host-facts.ts';
import { REPLACEMENTS } from '../observe/stock-services.ts';
import { misspelledParameters } from '../plan/preflight.ts';
import type { FileChange } from '../plan/step.ts';
import { script } from '../remote/script.ts';
import { SERVICES } from '../remote/services.ts';
import { binDir, CONFIG_DIR, SECRETS_DIR, TLS_DIR, type Unit, UNIT_DIR, UNITS } from '../render/layout.ts';
import type { ManagedFile } from '../render/managed-file.ts';
import { SYSCTL_FILE } from '../render/sysctl-file.ts';
import { timerScript, WINDOW_TIMER_FILE } from '../render/window-files.ts';
import type { StepRunner } from './step-runner.ts';

/** Includes up to 25 minutes of waiting for cloud-init and apt's locks. */
const INSTALL_MS = 3_000_000;
const UPLOADED = '/var/cache/kornak-setup.deb';
const APT_REPORT_MS = 3_000;

/** The agent writes into these when it renews certificates and rotates passwords. */
const DIRECTORY_OPTIONS: Readonly<Record<string, string>> = {
  [TLS_DIR]: '-o postgres -g postgres -m 755',
  [SECRETS_DIR]: '-o postgres -g postgres -m 700',
};

export async function install(
  runner: StepRunner,
  packages: readonly string[],
  packageFile: string | undefined,
): Promise<void> {
  const check = [];
  if (packageFile !== undefined) {
    const { isOk, why } = runner.outcomeOf(await runner.context.shellFor(runner.host).upload(packageFile, UPLOADED));
    if (!isOk) await runner.fail(why);
    check.push(`echo '${sha256(await readFile(packageFile))}  ${UPLOADED}' | sha256sum --check --quiet`);
  }
  await runApt(runner, [
    ...check,
    script('apply/apt.sh', 'update'),
    script('apply/apt.sh', 'install', ...packages, ...(packageFile === undefined ? [] : [UPLOADED])),
    `rm -f ${UPLOADED}`,
  ]);
}

/** This also shows that apt can resolve the dependencies. */
export function download(runner: StepRunner, packages: readonly string[]): Promise<void> {
  return runApt(runner, [script('apply/apt.sh', 'install', '--download-only', ...packages)]);
}

export async function runApt(runner: StepRunner, commands: readonly string[]): Promise<void> {
  const installing = runner.change(commands.join('\n'), INSTALL_MS).then(() => true);
  while ((await within(installing, deadlineIn(PROCESS_CLOCK, APT_REPORT_MS))) === undefined) {
    const result = await runner.context.shellFor(runner.host).run(script('apply/apt.sh', 'status'), APT_REPORT_MS);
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

/** A clone creates a missing directory if it may, so the nearest directory that exists decides. */
export async function checkTablespace(runner: StepRunner, path: string): Promise<void> {
  const test = 'dir=$1; until [ -e "$dir" ]; do dir=$(dirname "$dir"); done; [ -w "$dir" ]';
  const { isOk } = await runner.try(shellCommand('runuser', '-u', 'postgres', '--', 'sh', '-c', test, 'sh', path));
  if (!isOk) throw new Refusal(PREFLIGHT_ERRORS.tablespaceMissing({ host: hostLabel(runner.host), path }));
}

/** Debian's package accepts an existing account, and creates its home directory. */
export function accountScript(uid: number, gid: number | undefined): string {
  return `getent group postgres || groupadd --system ${gid === undefined ? '' : `--gid ${gid}`} postgres
    useradd --system --uid ${uid} --gid postgres --home-dir /var/lib/postgresql --shell /bin/bash --comment PostgreSQL postgres`;
}

export function disableStockScript(unit: string): string {
  return script('apply/disable-stock.sh', unit);
}

/** An alias for our unit would be worse than a mask: an upgrade of the package would then restart it, on all hosts at once. */
export function maskStockScript(units: readonly string[]): string {
  const masks = units.map((unit) => `[ -e ${UNIT_DIR}/${unit} ] || ln -sf /dev/null ${UNIT_DIR}/${unit}`);
  return [...masks, SERVICES.rereadUnits].join('\n');
}

export async function writeFiles(
  runner: StepRunner,
  changes: readonly FileChange[],
  pending: readonly string[],
): Promise<void> {
  await runner.change(filesScript(changes, pending));
  const wanted = changes.find(({ path }) => path === SYSCTL_FILE)?.after?.content;
  if (wanted === undefined) return;
  const value = (await runner.try('cat /proc/sys/net/ipv4/tcp_retries2')).stdout.trim();
  if (!wanted.includes(`tcp_retries2 = ${value}\n`))
    runner.context.warn(
      `net.ipv4.tcp_retries2 stays at ${value} on ${runner.host.name}: it is read-only there, or another file overrides ${SYSCTL_FILE}`,
    );
}

/** Changes nothing unless every file is still as it was when the plan was made. */
export function filesScript(changes: readonly FileChange[], pending: readonly string[]): string {
  const expected = changes.flatMap(({ path, before }) => [path, before?.sha256 ?? 'missing']);
  const dirs = [...new Set(changes.flatMap(({ path, after }) => (after === undefined ? [] : [dirname(path)])))];
  return [
    script('apply/begin-files.sh', pending.join(' '), ...expected),
    ...dirs.map((dir) => `[ -d ${dir} ] || install -d ${DIRECTORY_OPTIONS[dir] ?? '-m 755'} ${dir}`),
    ...changes.map(({ path, after }) => (after === undefined ? `rm -f ${shellQuote(path)}` : writeScript(after))),
    ...(changes.some(({ path }) => path.startsWith(UNIT_DIR)) ? [SERVICES.rereadUnits] : []),
    ...changes.flatMap(({ path, after }) => (path === WINDOW_TIMER_FILE ? timerScript(after !== undefined) : [])),
    ...(changes.some(({ path }) => path === SYSCTL_FILE) ? [script('apply/sysctl.sh')] : []),
  ].join('\n');
}

export function writeScript({ path, content, owner, mode }: ManagedFile): string {
  const tempDir = [UNIT_DIR, '/etc/apt'].find((dir) => path.startsWith(dir)) ?? CONFIG_DIR;
  return script('apply/write-file.sh', path, owner, mode.toString(8), tempDir, Buffer.from(content).toString('base64'));
}

/** It does not wait for etcd and the agent, which become ready only together with other hosts. */
export function startScript(unit: Unit): string {
  return script(
    'apply/service.sh',
    'start',
    unit,
    ...(unit === UNITS.etcd || unit === UNITS.agent ? ['--no-block'] : []),
  );
}

export function restartScript(unit: Unit): string {
  return script('apply/service.sh', 'restart', unit);
}

export function stopScript(unit: Unit): string {
  return script(
    'apply/service.sh',
    'stop',
    unit,
    ...REPLACEMENTS.flatMap(({ own, stock }) => (own === unit ? stock : [])),
  );
}

/**
 * SIGUSR2 replaces the agent and leaves PostgreSQL running. An agent refuses it during an operation or with an armed watchdog. That
 * is no error, because agents also discover new etcd members by themselves.
 */
export async function replaceAgent(runner: StepRunner): Promise<void> {
  const unit = UNITS.agent;
  const output = await runner.change(script('apply/service.sh', 'replace', unit), undefined, unit);
  if (output.includes('refused'))
    runner.context.warn(
      `the agent on ${runner.host.name} refused to restart, and keeps its old etcd settings; its log says why`,
    );
  const isActive = `[ "$(${SERVICES.activeState(unit)})" = active ]\n${script('apply/service.sh', 'reload', unit)}`;
  await runner.until(
    60_000,
    async () => ((await runner.try(isActive)).isOk ? undefined : 'the new agent is not ready'),
    unit,
  );
}
