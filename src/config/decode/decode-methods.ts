import { parameterText } from '../../core/settings/parameter-text.ts';
import { isRecord } from '../../core/basics/json-record.ts';
import type { SettingMap } from '../../core/settings/read-settings.ts';
import { valueAt } from '../sources/config-document.ts';
import type { Path } from '../finding.ts';
import type { BootstrapMethod, ReplicaMethod } from '../../core/model/user-programs.ts';
import { refuse, type Report, warn } from '../report.ts';
import { commandWords } from '../values/shell-words.ts';

const INITDB = 'initdb';
const BASEBACKUP = 'basebackup';
const METHODS_MAX = 16;
const BOOTSTRAP_OWN = ['command', 'no_params', 'keep_existing_recovery_conf', 'recovery_conf', 'scope', 'datadir'];
const REPLICA_STANDARD = ['scope', 'role', 'datadir', 'connstring'];

/** The method that `bootstrap.method` names, or undefined for initdb. */
export function decodeBootstrapMethod(report: Report): BootstrapMethod | undefined {
  const name = valueAt(report.document, ['bootstrap', 'method']);
  if (typeof name !== 'string' || name === INITDB) return undefined;
  const path = ['bootstrap', name];
  const section = valueAt(report.document, path);
  if (!isRecord(section)) {
    warn(report, 'invalidValue', {
      path: ['bootstrap', 'method'],
      reason: 'does not name a section of bootstrap; using initdb, as in Patroni',
    });
    return undefined;
  }
  const words = wordsOf(section['command'], [...path, 'command'], report);
  if (words === undefined) return undefined;
  const recovery = section['recovery_conf'];
  return {
    name,
    words,
    extras: extrasOf(section, BOOTSTRAP_OWN, path, report),
    withParams: !isTruthy(section['no_params']),
    keepsRecoveryConf: isTruthy(section['keep_existing_recovery_conf']),
    recoveryConf: isRecord(recovery) ? textsOf(recovery, [...path, 'recovery_conf'], report) : undefined,
  };
}

/** The methods in `postgresql.create_replica_methods`, in order. */
export function decodeReplicaMethods(report: Report): readonly (typeof BASEBACKUP | ReplicaMethod)[] {
  const path = ['postgresql', 'create_replica_methods'];
  const listed = valueAt(report.document, path) ?? valueAt(report.document, ['postgresql', 'create_replica_method']);
  if (!listed) return [BASEBACKUP];
  const names = Array.isArray(listed) ? listed.filter((name): name is string => typeof name === 'string') : [];
  if (!Array.isArray(listed) || names.length !== listed.length) {
    refuse(report, 'invalidValue', {
      path,
      reason: 'must be a list of names',
      remedy: 'for example create_replica_methods: [basebackup]',
    });
    return [BASEBACKUP];
  }
  if (names.length > METHODS_MAX)
    refuse(report, 'limitExceeded', { path, reason: `lists more than ${METHODS_MAX} methods` });
  if (names.length === 0 || names.length > METHODS_MAX) return [BASEBACKUP];
  return names
    .map((name) => (name === BASEBACKUP ? BASEBACKUP : replicaMethod(name, report)))
    .filter((method) => method !== undefined);
}

/** Replica methods that are defined but not listed. standby_cluster may refer to them at any time. */
export function decodeNamedMethods(report: Report): Readonly<Record<string, ReplicaMethod>> {
  const section = valueAt(report.document, ['postgresql']);
  const names = Object.keys(isRecord(section) ? section : {}).filter(
    (name) => hasCommand(name, report) && !isListed(name, report),
  );
  for (const name of names.slice(METHODS_MAX, METHODS_MAX + 1))
    warn(report, 'limitExceeded', {
      path: ['postgresql', name],
      reason: `only the first ${METHODS_MAX} unlisted methods are read`,
    });
  const methods = names.slice(0, METHODS_MAX).map((name) => [name, replicaMethod(name, report)] as const);
  return Object.fromEntries(
    methods.flatMap(([name, method]) => (method === undefined ? [] : [[name, method] as const])),
  );
}

function isListed(name: string, report: Report): boolean {
  const keys = ['create_replica_methods', 'create_replica_method'];
  const lists = keys.map((key) => valueAt(report.document, ['postgresql', key]));
  return lists.some((list) => Array.isArray(list) && list.slice(0, METHODS_MAX).includes(name));
}

function hasCommand(name: string, report: Report): boolean {
  const section = valueAt(report.document, ['postgresql', name]);
  return isRecord(section) && Object.hasOwn(section, 'command');
}

function replicaMethod(name: string, report: Report): ReplicaMethod | undefined {
  const path = ['postgresql', name];
  const section = valueAt(report.document, path);
  const map = isRecord(section) ? section : {};
  const words = wordsOf(map['command'] ?? name, [...path, 'command'], report);
  if (words === undefined) return undefined;
  const withParams = !isTruthy(map['no_params']);
  // As in Patroni, no_leader and keep_data are passed to the script only together with the standard arguments.
  const own = withParams ? ['command', ...REPLICA_STANDARD] : ['command', 'no_params', 'no_leader', 'keep_data'];
  const keeps = isTruthy(map['keep_data']) ? { keepsData: true as const } : {};
  const needsNoLeader = isTruthy(map['no_leader']);
  return { name, words, extras: extrasOf(map, own, path, report), withParams, needsNoLeader, ...keeps };
}

function wordsOf(value: unknown, path: Path, report: Report): readonly string[] | undefined {
  const words = typeof value === 'string' ? commandWords(value) : undefined;
  if (words?.kind === 'succeeded' && words.value.length > 0) return words.value;
  refuse(report, 'invalidValue', { path, reason: words?.kind === 'failed' ? words.why : 'must be a command' });
  return undefined;
}

/** Further keys become arguments, in the order of the file. */
function extrasOf(map: SettingMap, own: readonly string[], path: Path, report: Report): readonly string[] {
  const given = Object.entries(map).filter(([key]) => !own.includes(key));
  return given.flatMap(([key, value]) => {
    if (typeof value === 'string' || typeof value === 'number') return [`--${key}=${value}`];
    if (typeof value === 'boolean') return [`--${key}=${value ? 'True' : 'False'}`];
    warn(report, 'invalidValue', {
      path: [...path, key],
      reason: 'must be text, a number, true or false to be an argument; ignored',
    });
    return [];
  });
}

function textsOf(map: SettingMap, path: Path, report: Report): Readonly<Record<string, string>> {
  const texts = Object.entries(map).flatMap(([name, value]) => {
    const text = parameterText(value);
    if (text === undefined)
      warn(report, 'invalidValue', { path: [...path, name], reason: 'must be a single value; ignored' });
    return text === undefined ? [] : [[name.toLowerCase(), text] as const];
  });
  return Object.fromEntries(texts);
}

function isTruthy(value: unknown): boolean {
  if (typeof value === 'string') return !['', 'false', 'off', 'no', '0'].includes(value.toLowerCase());
  return Boolean(value);
}

/** Whether the path is a user-defined bootstrap or replica method. */
export function isMethodSection(path: Path, report: Report): boolean {
  const [top = '', name = ''] = path;
  const isAmongMethods = path.at(-2) === 'postgresql' || path.at(-2) === 'bootstrap';
  if (isAmongMethods && valueAt(report.document, [...path, 'command']) !== undefined) return true;
  if (path.length !== 2) return false;
  if (top === 'bootstrap') return valueAt(report.document, ['bootstrap', 'method']) === name;
  return top === 'postgresql' && isListed(name, report);
}
