// How a mask file is split, and which files are refused.
import { expect, test } from 'vitest';
import { statementsOf } from '../../../src/features/dump/mask/statements.ts';
import { decodeText } from '../../../src/system/decode-text.ts';

const split = (sql: string) => statementsOf({ file: 'mask.sql', sql });

test.each([
  "update t set a = 'x;''y', b = 'c:\\'",
  String.raw`update t set a = E'x\';', b = e'\\'`,
  'update "a;""b" set price$a$ = 1 -- not; the end\n where /* nor /* this; */ one; */ true',
  'do $$ begin perform $x$;$x$; end $$',
  'do $é$ begin perform $$;$$; end $é$',
  'create rule r as on insert to t do (delete from a; delete from b)',
  'create or replace function f() returns int begin atomic select case when true then 1 end; select 2; end',
  'begin',
  'rollback to savepoint before',
])('one statement: %s', (sql) => {
  expect(split(`/* a; */;\n${sql};\n\nselect 1 -- done`).map((it) => it.sql)).toEqual([sql, 'select 1']);
});

const TEXT = "-- Kunden\nupdate t\n  set a = 'Müller\n';\n\ndelete from u;\n";

test.each([
  ['UTF-8', Buffer.from(TEXT)],
  ['UTF-8 with a byte order mark and CRLF', Buffer.from(`\uFEFF${TEXT.replaceAll('\n', '\r\n')}`)],
  ['UTF-16 with CRLF', Buffer.from(`\uFEFF${TEXT.replaceAll('\n', '\r\n')}`, 'utf16le')],
  ['CR', Buffer.from(TEXT.replaceAll('\n', '\r'))],
])('a file in %s has the same statements and lines', (_, bytes) => {
  expect(split(decodeText(bytes, 'f'))).toEqual([
    { line: 2, sql: "update t\n  set a = 'Müller\n'" },
    { line: 6, sql: 'delete from u' },
  ]);
});

test('a comment may have another encoding', () => {
  expect(split(decodeText(Buffer.from('-- für\nselect 1', 'latin1'), 'f'))).toEqual([{ line: 2, sql: 'select 1' }]);
});

test.each([
  ['', 'no SQL statement'],
  ['-- update t set a = 1;\n;', 'no SQL statement'],
  ['select 1;\n\\! id', 'line 2 has a psql command'],
  ["select 1;\nupdate t set a = 'x;\n", "line 2 opens '"],
  ['select 1;\n/* /* */ delete from t;', 'line 2 opens /*'],
  ['do $a$ begin end $b$', 'line 1 opens $a$'],
  ['begin;\ndelete from t;\nROLLBACK;', 'line 3 would discard'],
  ["begin; delete from t; prepare transaction 'x'", 'line 1 would discard'],
  [decodeText(Buffer.from(TEXT, 'latin1'), 'f'), 'line 3 is not valid text'],
  [' '.repeat(500_001), 'larger than 500 kB'],
])('refused file %#', (sql, reason) => {
  expect(() => split(sql)).toThrow(
    expect.objectContaining({ problem: expect.objectContaining({ code: 'KN0323' }) as unknown }),
  );
  expect(() => split(sql)).toThrow(reason);
});
