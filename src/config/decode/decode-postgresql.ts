import { resolve } from 'node:path';
import { isServerProgram } from '../../core/model/server-program.ts';
import { parameterText } from '../../core/settings/parameter-text.ts';
import { isRecoveryParameter } from '../../core/settings/recovery-parameters.ts';
import { SETTINGS_ROLES } from '../../core/settings/role-settings.ts';
import { hostPortText } from '../values/address.ts';
import { settledConnectAddress } from './connect-address.ts';
import { type Credentials, type HostPort, POSTGRES_PROGRAMS, type PostgresqlConfig } from '../local-config.ts';
import { localHosts } from '../checks/local-hosts.ts';
import { decodeNamedMethods, decodeReplicaMethods } from './decode-methods.ts';
import { readOptionList } from '../values/option-list.ts';
import { refuse, type Report, warn } from '../report.ts';
import type { LocalSchema } from '../settings/schema.ts';

type PostgresqlSchema = LocalSchema['postgresql'];

export function decodePostgresql(input: PostgresqlSchema, report: Report): PostgresqlConfig {
  const { addresses, port } = input.listen;
  const listen = { host: addresses[0] ?? '', port };
  const path = ['postgresql', 'connect_address'];
  const connectAddress = settledConnectAddress(input.connect_address, listen, path, report);
  const database = input.database ?? 'postgres';
  const urlOf = (address: HostPort): string => `postgres://${hostPortText(address)}/${encodeURIComponent(database)}`;
  const { superuser, replication, rewind } = input.authentication;
  return {
    listenAddresses: addresses.join(','),
    port,
    ...localHosts(input),
    connectAddress,
    connUrl: urlOf(connectAddress),
    proxyUrl: input.proxy_address === undefined ? undefined : urlOf(input.proxy_address),
    dataDir: input.data_dir,
    configDir: resolve(input.config_dir ?? input.data_dir),
    configBaseName: input.config_base_name ?? 'postgresql',
    customConf: input.custom_conf,
    binDir: input.bin_dir ?? '',
    binNames: decodeBinNames(input.bin_name, report),
    database,
    superuser: decodeCredentials(superuser),
    replication: decodeCredentials(replication),
    rewind: rewind === undefined ? undefined : decodeCredentials(rewind),
    parameters: input.parameters,
    pgHba: input.pg_hba,
    pgIdent: input.pg_ident,
    byRole: decodeByRole(input),
    usePgRewind: input.use_pg_rewind,
    removeDataDirectoryOnRewindFailure: input.remove_data_directory_on_rewind_failure,
    removeDataDirectoryOnDivergedTimelines: input.remove_data_directory_on_diverged_timelines,
    pgpass: input.pgpass && resolve(input.pgpass),
    krbsrvname: input.krbsrvname,
    startTimeoutMs: input.pg_ctl_timeout === 0 ? undefined : input.pg_ctl_timeout,
    callbacks: decodeCallbacks(input.callbacks),
    prePromote: input.pre_promote,
    beforeStop: input.before_stop,
    recoveryConf: decodeRecoveryConf(input.recovery_conf, report),
    replicaMethods: decodeReplicaMethods(report),
    namedMethods: decodeNamedMethods(report),
    rewindArguments: decodeRewind(input.rewind, report),
    basebackupArguments: decodeBasebackup(input.basebackup, report),
  };
}

function decodeBinNames(names: PostgresqlSchema['bin_name'], report: Report): PostgresqlConfig['binNames'] {
  if (!isServerProgram(names?.['postgres'] ?? 'postgres')) {
    const reason = 'must have postgres in it: by that the guard knows what to end';
    refuse(report, { path: ['postgresql', 'bin_name', 'postgres'], reason });
  }
  const named = POSTGRES_PROGRAMS.map((program) => [program, names?.[program] ?? program] as const);
  return Object.fromEntries(named) as PostgresqlConfig['binNames'];
}

function decodeByRole(input: PostgresqlSchema): PostgresqlConfig['byRole'] {
  const settings = SETTINGS_ROLES.map((role) => {
    const of = { parameters: input[`parameters_${role}`], pgHba: input[`pg_hba_${role}`] };
    return [role, { ...of, pgIdent: input[`pg_ident_${role}`] }] as const;
  });
  return Object.fromEntries(settings) as PostgresqlConfig['byRole'];
}

function decodeCredentials(input: PostgresqlSchema['authentication']['superuser']): Credentials {
  const { username, password, sslpassword, ...others } = input;
  const options = Object.entries(others).flatMap(([key, value]) =>
    value === undefined ? [] : [[key, value] as const],
  );
  return { username, password, sslPassword: sslpassword, options: Object.fromEntries(options) };
}

function decodeCallbacks(input: PostgresqlSchema['callbacks']): PostgresqlConfig['callbacks'] {
  const given = Object.entries(input ?? {}).filter(([, words]) => words !== undefined);
  return Object.fromEntries(given);
}

/** What following another member needs is the agent's to set, and a target would end the following. */
function isAgentsOwn(name: string): boolean {
  const lower = name.toLowerCase();
  return (
    lower.startsWith('recovery_target') || ['primary_conninfo', 'primary_slot_name', 'standby_mode'].includes(lower)
  );
}

function decodeRecoveryConf(map: Readonly<Record<string, unknown>>, report: Report): Readonly<Record<string, string>> {
  const kept: [string, string][] = [];
  for (const [name, value] of Object.entries(map)) {
    const path = ['postgresql', 'recovery_conf', name];
    const text = parameterText(value);
    if (!isRecoveryParameter(name)) warn(report, { path, reason: 'is no recovery setting; left out' });
    else if (isAgentsOwn(name)) warn(report, { path, reason: 'is set by the agent itself while it follows; left out' });
    else if (text === undefined) warn(report, { path, reason: 'must be one line of text; left out' });
    else kept.push([name.toLowerCase(), text]);
  }
  return Object.fromEntries(kept);
}

/** The agent's own arguments, and what would put the clone into another form than a data directory. */
const BASEBACKUP_FORBIDDEN =
  'pgdata format wal-method xlog-method gzip version dbname host port username password'.split(' ');

const REWIND_FORBIDDEN =
  'target-pgdata source-pgdata source-server write-recovery-conf dry-run restore-target-wal config-file no-ensure-shutdown version help'.split(
    ' ',
  );

function decodeRewind(input: unknown, report: Report): readonly string[] {
  const options = readOptionList(input, REWIND_FORBIDDEN);
  for (const reason of options.problems)
    warn(report, { path: ['postgresql', 'rewind'], reason: `${reason}; left out` });
  return options.arguments;
}

/** Options that cannot be used are left out rather than in the way of a clone. */
function decodeBasebackup(input: unknown, report: Report): readonly string[] {
  const options = readOptionList(input, BASEBACKUP_FORBIDDEN);
  const usable = options.arguments.filter((argument) => !/^--compress(?!=server)/.test(argument));
  const compress = usable.length < options.arguments.length ? ['option compress must begin with server'] : [];
  for (const reason of [...options.problems, ...compress])
    warn(report, { path: ['postgresql', 'basebackup'], reason: `${reason}; left out` });
  return usable;
}
