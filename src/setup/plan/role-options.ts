// Compares a role's attributes and settings with those that the cluster file states. What it does not state is left alone.
import { isDeepStrictEqual } from 'node:util';
import { identifier, literal } from '../../core/model/sql-quote.ts';
import { isSecretPath, masked } from '../../core/settings/mask.ts';
import type { RoleOptions } from '../cluster-file/cluster-spec.ts';
import type { RoleState } from '../observe/facts.ts';

export interface RoleChange {
  /** What follows ALTER ROLE NAME. */
  readonly clause: string;
  /** For the plan. */
  readonly shown: string;
}

export const NEW_ROLE: RoleState = { canCreateDb: false, canCreateRole: false, connectionLimit: -1, settings: [] };
/** SET would take one text with commas for a single name. */
const NAME_LISTS = /^(search_path|temp_tablespaces|(local|session)_preload_libraries)$/;

export function roleChanges(wanted: RoleOptions, current: RoleState): readonly RoleChange[] {
  const { canCreateDb = current.canCreateDb, connectionLimit = current.connectionLimit, settings } = wanted;
  const { canCreateRole = current.canCreateRole } = wanted;
  const attributes = [
    ...(canCreateDb === current.canCreateDb ? [] : [canCreateDb ? 'CREATEDB' : 'NOCREATEDB']),
    ...(canCreateRole === current.canCreateRole ? [] : [canCreateRole ? 'CREATEROLE' : 'NOCREATEROLE']),
    ...(connectionLimit === current.connectionLimit ? [] : [`CONNECTION LIMIT ${connectionLimit}`]),
  ];
  return [
    ...attributes.map((clause) => ({ clause, shown: clause })),
    ...(settings === undefined ? [] : settingChanges(settings, current.settings)),
  ];
}

function* settingChanges(settings: Readonly<Record<string, string>>, stored: readonly string[]): Generator<RoleChange> {
  const wanted = new Map(Object.entries(settings).map(([name, value]) => [name.toLowerCase(), value]));
  const current = new Map(stored.map((entry) => [entry.replace(/=.*/s, '').toLowerCase(), entry.replace(/^.*?=/, '')]));
  for (const name of current.keys())
    if (!wanted.has(name) && name !== 'role') yield { clause: `RESET ${identifier(name)}`, shown: `reset ${name}` };
  for (const [name, value] of wanted) {
    const items = itemsOf(name, value);
    const before = current.get(name);
    if (before !== undefined && isDeepStrictEqual(items, itemsOf(name, before))) continue;
    const isSecret = isSecretPath([name]) || /secret|token|key$/.test(name);
    yield {
      clause: `SET ${identifier(name)} = ${items.map((item) => literal(item)).join(', ')}`,
      shown: `${name} = ${isSecret ? '***' : masked(value)}`,
    };
  }
}

/** As in postgresql.conf, a name without quotes is folded to lower case. */
function itemsOf(name: string, value: string): readonly string[] {
  if (!NAME_LISTS.test(name)) return [value];
  return (value.match(/"(?:[^"]|"")*"|[^\s,]+/g) ?? ['']).map((item) =>
    item.startsWith('"') ? item.slice(1, -1).replaceAll('""', '"') : item.toLowerCase(),
  );
}
