// The keys of `postgresql` that end up in PostgreSQL's configuration files.
import { DYNAMIC_SETTINGS } from '../../core/settings/dynamic-settings.ts';
import { isParameterName, parameterText } from '../../core/settings/parameter-text.ts';
import { isRecoveryParameter } from '../../core/settings/recovery-parameters.ts';
import type { RoleSettings, SettingsRole } from '../../core/settings/role-settings.ts';
import { tolerate, warn } from '../report.ts';
import {
  type Declared,
  InvalidValue,
  kind,
  type LocalSetting,
  overrideOf,
  type Place,
  type ValuesOf,
} from '../settings/declaration.ts';
import { lines, parseMap, text } from '../settings/kinds.ts';

/** PostgreSQL has about 400. The limit bounds the time that checking them takes. */
const PARAMETERS_MAX = 1000;

const parameters = kind({ types: ['map'] }, (written, { path, report }) => {
  const map = parseMap(written);
  if (Object.keys(map).length > PARAMETERS_MAX) throw new InvalidValue(`has more than ${PARAMETERS_MAX} parameters`);
  for (const [name, value] of Object.entries(map)) {
    const at = [...path, name];
    if (!isParameterName(name))
      tolerate(report, 'invalidParameter', { path: at, reason: 'is not a valid parameter name; ignored' });
    else if (value === null)
      warn(report, 'invalidParameter', {
        path: at,
        reason: 'has no value; ignored',
        remedy: "write '' for an empty value",
      });
    else if (parameterText(value) === undefined)
      tolerate(report, 'invalidParameter', {
        path: at,
        reason: 'must be a single value; ignored',
        remedy: "write a list as 'a, b'",
      });
  }
  return map;
});

/** The agent keeps the file as it is if the lines are invalid. */
function hostsLines(info: Declared): LocalSetting<readonly string[] | undefined> {
  return kind({ types: ['lines'] }, (value) => {
    if (Array.isArray(value) && value.every((line): line is string => typeof line === 'string')) return value;
    throw new InvalidValue('must be a list of lines; put a line in quotes if it starts with * or #');
  })({ ...info, isLenient: true });
}

function forRole(key: string, role: SettingsRole): Declared {
  const verb = key === 'parameters' ? 'Overrides' : 'Replaces';
  const description = `${verb} ${key} while this member is a ${role.replace('_', ' ')}.`;
  return { key: `${key}_${role}`, isTried: true, description };
}

export const SERVER_SETTINGS = {
  /** As written. `serverParameters` decides what PostgreSQL gets. */
  parameters: parameters({ ...overrideOf(DYNAMIC_SETTINGS.parameters), default: {}, isTried: true }),
  pgHba: lines({ ...overrideOf(DYNAMIC_SETTINGS.pgHba), isTried: true }),
  pgIdent: lines({ ...overrideOf(DYNAMIC_SETTINGS.pgIdent), isTried: true }),
  pgHosts: hostsLines({
    key: 'pg_hosts',
    isTried: true,
    description:
      'From PostgreSQL 19, the complete contents of pg_hosts.conf, as a list of lines. They need the parameters ssl and ssl_sni. If unset, the file is left alone.',
  }),
  customConf: text({
    key: 'custom_conf',
    isTried: true,
    description: 'File that postgresql.conf includes instead of postgresql.base.conf.',
  }),
  recoveryConf: kind(
    { types: ['map'] },
    parseRecoveryConf,
  )({
    key: 'recovery_conf',
    default: {},
    isTried: true,
    description: 'Recovery settings for replicas, such as restore_command.',
  }),
  parameters_primary: parameters(forRole('parameters', 'primary')),
  parameters_replica: parameters(forRole('parameters', 'replica')),
  parameters_standby_leader: parameters(forRole('parameters', 'standby_leader')),
  pg_hba_primary: lines(forRole('pg_hba', 'primary')),
  pg_hba_replica: lines(forRole('pg_hba', 'replica')),
  pg_hba_standby_leader: lines(forRole('pg_hba', 'standby_leader')),
  pg_ident_primary: lines(forRole('pg_ident', 'primary')),
  pg_ident_replica: lines(forRole('pg_ident', 'replica')),
  pg_ident_standby_leader: lines(forRole('pg_ident', 'standby_leader')),
  pg_hosts_primary: hostsLines(forRole('pg_hosts', 'primary')),
  pg_hosts_replica: hostsLines(forRole('pg_hosts', 'replica')),
  pg_hosts_standby_leader: hostsLines(forRole('pg_hosts', 'standby_leader')),
};

type Values = ValuesOf<typeof SERVER_SETTINGS>;

export type RoleField = `${'parameters' | 'pg_hba' | 'pg_ident' | 'pg_hosts'}_${SettingsRole}`;

export function settingsByRole(values: Pick<Values, RoleField>): Readonly<Record<SettingsRole, RoleSettings>> {
  const of = (role: SettingsRole): RoleSettings => ({
    parameters: values[`parameters_${role}`] ?? {},
    pgHba: values[`pg_hba_${role}`],
    pgIdent: values[`pg_ident_${role}`],
    pgHosts: values[`pg_hosts_${role}`],
  });
  return { primary: of('primary'), replica: of('replica'), standby_leader: of('standby_leader') };
}

/** The agent sets the connection to the upstream itself, and a recovery target would stop replication. */
function isSetByAgent(name: string): boolean {
  const lower = name.toLowerCase();
  return (
    lower.startsWith('recovery_target') || ['primary_conninfo', 'primary_slot_name', 'standby_mode'].includes(lower)
  );
}

function parseRecoveryConf(map: unknown, { path: above, report }: Place): Readonly<Record<string, string>> {
  const kept: [string, string][] = [];
  for (const [name, written] of Object.entries(parseMap(map))) {
    const path = [...above, name];
    const value = parameterText(written);
    if (!isRecoveryParameter(name))
      warn(report, 'invalidParameter', { path, reason: 'is not a recovery setting; ignored' });
    else if (isSetByAgent(name))
      warn(report, 'ignoredSetting', { path, reason: 'is set by the agent itself on a replica; ignored' });
    else if (value === undefined) warn(report, 'invalidParameter', { path, reason: 'must be a single value; ignored' });
    else kept.push([name.toLowerCase(), value]);
  }
  return Object.fromEntries(kept);
}
