import {
  COMMAND_LINE_PARAMETERS,
  type ControlledParameter,
  controlledParameter,
  isFixedParameter,
  WAL_KEEP_SEGMENTS,
  WAL_KEEP_SIZE,
} from './controlled-parameters.ts';
import type { SynchronousMode } from './dynamic-config.ts';
import { isParameterName, parameterText } from './parameter-text.ts';
import { integerFromText } from './quantity.ts';
import { isRecoveryParameter } from './recovery-parameters.ts';
import type { SettingMap } from './read-settings.ts';
import { type SettingProblem, settingProblemToText } from './setting-problem.ts';
import { overridesStandbySlots } from './slot-settings.ts';

/** Where a value comes from: `postgresql.listen` and `scope`, our own default, `/config`, or the local file. */
export type ParameterSource = 'fixed' | 'default' | 'dynamic' | 'local';

export interface ServerParameter {
  readonly name: string;
  readonly text: string;
  readonly from: ParameterSource;
  /** Also passed to PostgreSQL as `--name=text`, so that nothing overrides it. */
  readonly onCommandLine: boolean;
}

export interface ServerParameters {
  /** Keyed by lowercase name. Command-line parameters come first, in their order. The others are sorted by name as written. */
  readonly parameters: ReadonlyMap<string, ServerParameter>;
  /** Recovery settings among the parameters. If there are any, they replace all of `recovery_conf`. */
  readonly recovery: ReadonlyMap<string, string>;
  readonly problems: readonly SettingProblem[];
  /** `problems` as lines for the log. */
  readonly warnings: readonly string[];
}

/** The parameters from the dynamic configuration, or from the settings of one job. */
export interface DynamicParameters {
  readonly parameters: SettingMap;
  /** Unless undefined or off, the agent manages `synchronous_standby_names` and ignores the user's value. */
  readonly synchronousMode?: SynchronousMode;
  /** These decide whether it also ignores the user's `synchronized_standby_slots`. */
  readonly managesStandbySlots?: boolean;
  readonly useSlots?: boolean;
}

export interface FixedParameters {
  readonly listenAddresses: string;
  readonly port: number;
  readonly clusterName: string;
  /** 15 for PostgreSQL 15; 0 where it is not known. */
  readonly majorVersion: number;
  /** The base of a relative `hba_file`, `ident_file` or `hosts_file`. */
  readonly configDir?: string;
}

/** PostgreSQL 13 replaced wal_keep_segments by wal_keep_size; a segment has 16 MB. */
export const WAL_KEEP_SIZE_SINCE = 13;
const SEGMENT_MB = 16;

/**
 * The parameters that PostgreSQL runs with. The dynamic configuration overrides the defaults, within limits, and the local file
 * overrides both.
 */
export function serverParameters(
  local: SettingMap,
  dynamic: DynamicParameters,
  fixed: FixedParameters,
): ServerParameters {
  const problems: SettingProblem[] = [];
  const controlled = new Map<string, unknown>();
  const free = new Map<string, ServerParameter>();
  for (const [name, value] of Object.entries(dynamic.parameters)) {
    if (isFixedParameter(name)) problems.push(problem(name, value, 'only postgresql.listen and scope set it; ignored'));
    else if (controlledParameter(name) !== undefined) controlled.set(name.toLowerCase(), value);
    else setFree(free, { name, value, from: 'dynamic' }, problems);
  }
  for (const [name, value] of Object.entries(local)) {
    if (isFixedParameter(name) || controlledParameter(name) !== undefined) continue;
    setFree(free, { name, value, from: 'local' }, problems);
  }
  if ((dynamic.synchronousMode ?? 'off') !== 'off') free.delete('synchronous_standby_names');
  if (overridesStandbySlots(dynamic)) free.delete('synchronized_standby_slots');
  const recovery = new Map([...free].filter(([key]) => isRecoveryParameter(key)).map(([key, { text }]) => [key, text]));
  const others = [...free].filter(([key]) => !isRecoveryParameter(key)).map(([, found]) => withPath(found, fixed));
  const ordered = [
    ...fixedOnes(fixed),
    ...COMMAND_LINE_PARAMETERS.map((rule) =>
      controlledValue(
        { ...rule, fallback: rule.fallbackFor?.(fixed.majorVersion) ?? rule.fallback },
        controlled,
        problems,
      ),
    ),
    ...[walKeep(controlled, fixed.majorVersion, problems), ...others].toSorted((a, b) => (a.name < b.name ? -1 : 1)),
  ];
  const parameters = new Map(ordered.map((parameter) => [parameter.name.toLowerCase(), parameter]));
  return { parameters, recovery, problems, warnings: problems.map(settingProblemToText) };
}

function problem(name: string, value: unknown, reason: string): SettingProblem {
  return { path: ['postgresql', 'parameters', name], value, reason, severity: 'warning' };
}

interface Offered {
  readonly name: string;
  readonly value: unknown;
  readonly from: ParameterSource;
}

function setFree(free: Map<string, ServerParameter>, offered: Offered, problems: SettingProblem[]): void {
  const { name, value, from } = offered;
  const text = parameterText(value);
  if (!isParameterName(name)) problems.push(problem(name, undefined, 'is not a valid parameter name; ignored'));
  else if (text === undefined) problems.push(problem(name, value, 'must be a single value; ignored'));
  else free.set(name.toLowerCase(), { name, text, from, onCommandLine: false });
}

function fixedOnes(fixed: FixedParameters): readonly ServerParameter[] {
  const one = (name: string, text: string): ServerParameter => ({ name, text, from: 'fixed', onCommandLine: true });
  return [
    one('listen_addresses', fixed.listenAddresses),
    one('port', String(fixed.port)),
    one('cluster_name', fixed.clusterName),
  ];
}

function controlledValue(
  rule: ControlledParameter,
  offered: ReadonlyMap<string, unknown>,
  problems: SettingProblem[],
): ServerParameter {
  const accepted = acceptedText(rule, offered, problems);
  return {
    name: rule.name,
    text: accepted ?? rule.fallback,
    from: accepted === undefined ? 'default' : 'dynamic',
    onCommandLine: true,
  };
}

function acceptedText(
  rule: ControlledParameter,
  offered: ReadonlyMap<string, unknown>,
  problems: SettingProblem[],
): string | undefined {
  if (!offered.has(rule.name)) return undefined;
  const value = offered.get(rule.name);
  const text = rule.read(value);
  if (text === undefined) {
    problems.push(problem(rule.name, value, `must be ${rule.accepted}; ${rule.fallback} is used`));
  }
  return text;
}

/** Accepts wal_keep_segments or wal_keep_size, and converts to the one that this version has. */
function walKeep(
  offered: ReadonlyMap<string, unknown>,
  majorVersion: number,
  problems: SettingProblem[],
): ServerParameter {
  const [segments, size] = [WAL_KEEP_SEGMENTS, WAL_KEEP_SIZE].map((rule) => acceptedText(rule, offered, problems));
  const from = segments === undefined && size === undefined ? 'default' : 'dynamic';
  if (majorVersion !== 0 && majorVersion < WAL_KEEP_SIZE_SINCE) {
    const text = segments ?? (size === undefined ? undefined : String(segmentsFromSize(size)));
    return { name: 'wal_keep_segments', text: text ?? WAL_KEEP_SEGMENTS.fallback, from, onCommandLine: false };
  }
  const text = size ?? (segments === undefined ? undefined : `${Number(segments) * SEGMENT_MB}MB`);
  return { name: 'wal_keep_size', text: text ?? WAL_KEEP_SIZE.fallback, from, onCommandLine: false };
}

function segmentsFromSize(size: string): number {
  const sizeMb = integerFromText(size, 'MB') ?? 0;
  return Math.floor((sizeMb + SEGMENT_MB / 2) / SEGMENT_MB);
}

function withPath(parameter: ServerParameter, { configDir }: FixedParameters): ServerParameter {
  const isFile = ['hba_file', 'ident_file', 'hosts_file'].includes(parameter.name.toLowerCase());
  if (!isFile || configDir === undefined || parameter.text.startsWith('/')) return parameter;
  return { ...parameter, text: `${configDir}/${parameter.text}` };
}
