// How `user list` and `user password` show a user's expiry, connection limit and own settings.
import { oneLine } from '../../../../core/basics/one-line.ts';
import { identifier } from '../../../../core/model/sql-quote.ts';
import { type Cell, cell, optionalCell } from '../../../../ctl/output/print-rows.ts';
import type { UserInfo } from '../../status.ts';

interface UserColumn {
  readonly title: string;
  readonly name: string;
  readonly cellOf: (user: UserInfo) => Cell;
}

const COLUMNS: readonly UserColumn[] = [
  { title: 'Valid until', name: 'valid_until', cellOf: expiryCell },
  { title: 'Connection limit', name: 'connection_limit', cellOf: (user) => optionalCell(user.connectionLimit ?? '') },
  { title: 'Settings', name: 'settings', cellOf: settingsCell },
];

/** Only the columns in which some user has a value. */
export function restrictionColumns(users: readonly UserInfo[]): readonly UserColumn[] {
  return COLUMNS.filter(({ cellOf }) => users.some((user) => cellOf(user).data !== undefined));
}

function expiryCell({ expiry }: UserInfo): Cell {
  return expiry?.hasPassed === true
    ? { ...cell(expiry.at), pretty: `${expiry.at} (expired)` }
    : optionalCell(expiry?.at ?? '');
}

function settingsCell({ settings }: UserInfo): Cell {
  const lines = (settings ?? []).map(({ name, value, database }) =>
    oneLine(`${name}=${value}${database === undefined ? '' : ` (in database ${database})`}`),
  );
  return { pretty: lines.join('\n'), tsv: lines.join('; '), data: settings };
}

/** Why no password lets the user log in, each with the statement that lifts the restriction. */
export function loginWarnings({ name, attributes, expiry, connectionLimit }: UserInfo): readonly string[] {
  const warning = (reason: string, clause: string): readonly string[] => [
    `Warning: user "${name}" cannot log in, because ${reason}. To allow it, run this in "kornakctl psql":`,
    `  ALTER ROLE ${identifier(name)} ${clause};`,
  ];
  const isShutOut = connectionLimit === 0 && !attributes.includes('SUPERUSER');
  return [
    ...(expiry?.hasPassed === true
      ? warning(`its passwords are only valid until ${expiry.at}`, "VALID UNTIL 'infinity'")
      : []),
    ...(isShutOut ? warning('its connection limit is 0', 'CONNECTION LIMIT -1') : []),
  ].map(oneLine);
}
