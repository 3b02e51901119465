import { chmod, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { booleanFromWord } from '../../core/settings/boolean-word.ts';
import { runFilling, syncCopy } from '../clone/copy-programs.ts';
import { JobFailure } from '../job-failure.ts';
import type { BootstrapMethod } from '../../core/model/user-programs.ts';
import { confPathOf } from '../options.ts';
import { confLine, withoutSettings } from '../conf/postgresql-conf.ts';
import { NO_TARGET } from '../conf/recovery-settings.ts';
import { programFailure } from '../../system/run-program.ts';
import { removeSignals } from '../conf/signal-files.ts';
import { exists, readIfPresent, removeFile, writeFileIfChanged } from '../../system/write-file.ts';
import type { JobContext } from '../jobs/job-context.ts';
import { reachedByNobody, serverApart } from '../control/server-apart.ts';

/** A cluster that a program of the user's makes, by a clone or from a backup; then recovered as it says, and shut down cleanly. */
export async function customBootstrap(context: JobContext, method: BootstrapMethod): Promise<void> {
  const { options } = context;
  await runMethod(context, method);
  if (!(await exists(join(options.dataDir, 'global/pg_control'))))
    throw new JobFailure(`bootstrap method ${method.name} ended well, yet ${options.dataDir} holds no cluster`);
  await closeToOthers(options.dataDir);
  const failure = await syncCopy(context);
  if (failure !== undefined) throw new JobFailure(failure);
  await recover(context, method);
}

const FORBIDDEN_BITS = 0o027;

/** PostgreSQL refuses a directory that others may look into, and not every program makes one that they may not. */
async function closeToOthers(dataDir: string): Promise<void> {
  const { mode } = await stat(dataDir);
  if ((mode & FORBIDDEN_BITS) !== 0) await chmod(dataDir, 0o700);
}

async function runMethod(context: JobContext, { name, words, extras, withParams }: BootstrapMethod): Promise<void> {
  const { options } = context;
  const [program = '', ...args] = words;
  const standard = withParams ? [`--scope=${options.scope}`, `--datadir=${options.dataDir}`] : [];
  context.progress(`running bootstrap method ${name}`);
  const all = [...args, ...standard, ...extras];
  const result = await runFilling(context, { program, args: all });
  if (result.kind !== 'exited' || result.code !== 0)
    throw new JobFailure(programFailure(`bootstrap method ${name}`, result));
}

/** These stay out of the process list. */
const MAY_BE_SECRET = /_(command|conninfo)$/;

/** On a server that nobody can reach: no port, and a socket in a directory of our own. */
async function recover(context: JobContext, method: BootstrapMethod): Promise<void> {
  const { options } = context;
  // On the command line: the postgresql.auto.conf of another cluster would go before any file, and archive into its archive.
  const settings = { ...(await apartSettings(context)), ...(await recoverySettings(context, method)) };
  const all = Object.entries(settings);
  const confPath = await temporaryConf(
    context,
    all.filter(([name]) => MAY_BE_SECRET.test(name)),
  );
  const args = all.filter(([name]) => !MAY_BE_SECRET.test(name)).map(([name, text]) => `--${name}=${text}`);
  context.progress('recovering the new cluster');
  // Without hot_standby it is ready only once it is out of recovery.
  const endedMeans = 'the new cluster did not come out of recovery';
  await serverApart(context, { args: [`--config-file=${confPath}`, ...args], endedMeans });
  await removeFile(confPath);
  await removeSignals(options);
  await removeFile(join(options.stateDir, 'bootstrap-hba.conf'));
}

/** With `settings`, which are taken out of postgresql.auto.conf so that they count. */
async function temporaryConf({ options }: JobContext, settings: readonly [string, string][]): Promise<string> {
  const auto = { path: join(options.dataDir, 'postgresql.auto.conf'), mode: 0o600, owner: options.runAs };
  const isSet = (found: string): boolean => settings.some(([name]) => name === found.toLowerCase());
  await writeFileIfChanged(auto, withoutSettings((await readIfPresent(auto.path)) ?? '', isSet));
  const lines = settings.map(([name, text]) => `${confLine(name, text)}\n`).join('');
  const base = confPathOf(options);
  const include = (await exists(base)) ? `include '${base}'\n` : '';
  const path = join(options.stateDir, 'bootstrap.conf');
  await writeFileIfChanged({ path, mode: 0o600, owner: options.runAs }, include + lines);
  return path;
}

async function apartSettings(context: JobContext): Promise<Readonly<Record<string, string>>> {
  const { options, directory, binaries, deadline } = context;
  const hba = join(options.stateDir, 'bootstrap-hba.conf');
  await writeFileIfChanged({ path: hba, mode: 0o600, owner: options.runAs }, 'local all all reject\n');
  const file = await directory.control(binaries.dir, 0, deadline);
  if (typeof file === 'string') throw new JobFailure(file);
  return {
    ...Object.fromEntries([...file.standbyMinimums].map(([name, value]) => [name, String(value)])),
    ...reachedByNobody(context, hba),
    archive_mode: 'off',
    synchronous_standby_names: '',
    hot_standby: 'off',
    primary_conninfo: '',
  };
}

/** A target at which recovery would pause is one at which nobody could let it go on: it promotes. */
async function recoverySettings(
  { options }: JobContext,
  { recoveryConf, keepsRecoveryConf }: BootstrapMethod,
): Promise<Readonly<Record<string, string>>> {
  if (recoveryConf === undefined) {
    if (!keepsRecoveryConf) await removeSignals(options);
    return { recovery_target_action: 'promote' };
  }
  const { standby_mode: standbyMode, ...given } = recoveryConf;
  await removeSignals(options);
  const name = booleanFromWord(standbyMode) === true ? 'standby.signal' : 'recovery.signal';
  const signalFile = { path: join(options.dataDir, name), mode: 0o600, owner: options.runAs };
  await writeFileIfChanged(signalFile, '');
  // A target that the program left in a file would be a second one. To set another one to nothing is refused once there is one.
  const others = Object.entries(NO_TARGET).filter(([other]) => !Object.hasOwn(given, other));
  return { ...Object.fromEntries(others), ...given, recovery_target_action: 'promote' };
}
