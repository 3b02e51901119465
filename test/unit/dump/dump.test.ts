import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { expect, onTestFinished, test } from 'vitest';
import { checkedFile } from '../../../src/features/dump/dump-file.ts';
import { dumpFileName, newTableName, restoredName } from '../../../src/features/dump/names.ts';
import { isOwnDump } from '../../../src/features/dump/origin.ts';
import { checkedRestore } from '../../../src/features/dump/request.ts';
import { expiredDumps } from '../../../src/features/dump/retention.ts';
import { missingRoles } from '../../../src/features/dump/roles.ts';
import type { Dump } from '../../../src/features/dump/status.ts';

/** Each letter is a database. */
function dumpOf(letters: string, index: number): Dump {
  const databases = Array.from(letters, (name) => ({ name, file: name, bytes: 1, owner: 'postgres', options: {} }));
  return { id: String(index), member: 'a', started_at: '', finished_at: '', databases };
}

test.each([
  ['the oldest beyond the count', ['ab', 'ab', 'ab', 'ab'], ['0', '1']],
  ['nothing for dumps of another database', ['ab', 'a', 'a', 'a'], ['1']],
  ['a dropped database with the last complete dump that has it', ['abc', 'ab', 'ab'], ['0']],
  ['nothing of a database that exists but is not dumped regularly', ['x', 'ab', 'ab'], []],
  ['such a database by its own count', ['x', 'x', 'x', 'ab'], ['0']],
  ['nothing below the count', ['ab', 'ab'], []],
])('retention expires %s', (_, dumps, expected) => {
  expect(expiredDumps(dumps.map(dumpOf), 2, ['a', 'b'], ['a', 'b', 'x']).map(({ id }) => id)).toEqual(expected);
});

test('only missing roles are created, and existing ones keep their passwords', () => {
  const clerk = [
    'CREATE ROLE "a ""b"";";',
    `ALTER ROLE "a ""b"";" WITH LOGIN PASSWORD 'x';`,
    `COMMENT ON ROLE "a ""b"";" IS 'one;\nALTER ROLE postgres';`,
    'GRANT staff TO "a ""b"";" GRANTED BY postgres;',
  ];
  const others = [
    'CREATE ROLE postgres;',
    "ALTER ROLE postgres WITH SUPERUSER PASSWORD 'old';",
    'GRANT staff TO postgres;',
  ];
  const script = ["-- Roles, it's a comment", 'SET client_encoding = 1;', ...others, ...clerk].join('\n');
  expect(missingRoles(script, new Set(['postgres', 'staff']))).toMatchObject({ names: ['a "b";'], statements: clerk });
});

const idOf = (year: number): string => String(BigInt(Date.UTC(year, 0) / 1000) * 2n ** 32n + 77n);

test.for<[string, string | undefined, number[], (string | null)[], boolean]>([
  ['with its identifier', idOf(2020), [2020], [], true],
  ['from before an upgrade', idOf(2020), [2025, 2020], [], true],
  ['from before an unrecorded upgrade', idOf(2020), [2025], ['SCRAM-SHA-256$salted'], true],
  ['of a cluster with an equal MD5 password', idOf(2020), [2021], ['md5abc', null], false],
  ['without an identifier', undefined, [2025, 2020], [], true],
  ['without an identifier that is older than the cluster', undefined, [2025], [], false],
])('the origin of a dump %s', ([, id, years, verifiers, isOwn]) => {
  const dump = { system_id: id, started_at: '2024-01-16T02:00:00Z' };
  const roles = verifiers.map((verifier) => ({ oid: '16384', name: 'app', verifier }));
  const cluster = { systemIds: years.map(idOf), roles, isEmpty: false };
  expect(isOwnDump(dump, "'SCRAM-SHA-256$salted' 'md5abc'", cluster)).toBe(isOwn);
});

test.for<[string, boolean]>([
  ['app', false],
  ['postgres', true],
  ['kornak_probe', true],
])('the origin of a dump without an identifier that shares only the verifier of %s', ([shared, isOwn]) => {
  const roles = ['postgres', 'kornak_probe', 'app'].map((name, index) => ({
    oid: String(10 + index),
    name,
    verifier: `SCRAM-${name}`,
  }));
  const cluster = { systemIds: [idOf(2020)], roles, isEmpty: false };
  expect(
    isOwnDump({ started_at: '2024-01-16T02:00:00Z' }, `CREATE ROLE kornak_probe; 'SCRAM-${shared}'`, cluster),
  ).toBe(isOwn);
});

test('a default name fits in 63 bytes and keeps its suffix', () => {
  const name = restoredName('ж'.repeat(31), new Date('2024-01-16T12:00:00Z'));
  expect(name).toBe(`${'ж'.repeat(19)}_restored_20240116_120000`);
});

test.each([
  ['Orders', 'Orders'],
  ['public.orders', 'orders'],
  ['PUBLIC.orders', 'orders'],
  ['"Orders"', 'Orders'],
  ['"public"."a.""b"""', 'a."b"'],
])('a table that is restored as %s is named %s', (as, expected) => {
  expect(newTableName(as, 'public')).toBe(expected);
});

test.each(['other.orders', 'shop.public.orders', '"orders', 'public.', '""'])('a table is not restored as %s', (as) => {
  expect(() => newTableName(as, 'public')).toThrow(/own schema|not a table name/);
});

test('the schema does not count towards the length of a new table name', () => {
  const request = (bytes: number) => ({ dump: '1', database: 'd', table: 't', as: `public.${'x'.repeat(bytes)}` });
  expect(checkedRestore(request(63))).toEqual(request(63));
  expect(() => checkedRestore(request(64))).toThrow('63 bytes');
});

test('a database name cannot choose the path of its file', () => {
  expect(dumpFileName('../x y', 0)).toBe('1-___x_y.dump');
});

async function formatOf(content: string | Buffer): Promise<string> {
  const dir = mkdtempSync(`${tmpdir()}/dump-file-`);
  onTestFinished(() => rmSync(dir, { recursive: true }));
  writeFileSync(`${dir}/script.sql`, content);
  return (await checkedFile(`${dir}/script.sql`, new AbortController().signal)).format;
}

test('a script from pg_dumpall is refused even if it connects to no database', async () => {
  const script = '--\n-- PostgreSQL database cluster dump\n--\n\nDROP ROLE replicator;\n';
  await expect(formatOf(script)).rejects.toThrow('pg_dumpall');
});

test.each([
  ['old Mac line ends', '--\r-- PostgreSQL database dump\r--\rCREATE TABLE t ();\r', 'carriage return'],
  ['UTF-16', Buffer.from('\uFEFFCREATE TABLE t ();', 'utf16le'), 'UTF-16'],
  ['\\connect after a byte order mark', '\uFEFF\\connect shop\nDROP TABLE t;', 'other databases'],
  ['an indented \\c', 'SELECT 1;\n  \\c shop\nDROP TABLE t;', 'other databases'],
])('a script with %s is refused', async (_, content, reason) => {
  await expect(formatOf(content)).rejects.toThrow(reason);
});

test('a script may have Windows line ends, and data that looks like a command', async () => {
  expect(await formatOf('--\r\nCOPY t FROM stdin;\r\n \\\\c shop\r\n\\.\r\n')).toBe('plain');
});
