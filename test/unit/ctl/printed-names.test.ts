import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { printable } from '../../../src/core/basics/one-line.ts';
import { oneLineSql } from '../../../src/core/model/one-line-sql.ts';
import { ADMIN_ERRORS } from '../../../src/errors/features/admin.ts';
import { holdingsText } from '../../../src/features/admin/roles/holdings.ts';
import { pastedCommand } from '../../../src/system/shell-quote.ts';

test.each([
  ['DROP INDEX "a\\b"', 'DROP INDEX "a\\b"'],
  ['DROP INDEX s."a\nb\\""c"', String.raw`DROP INDEX s.U&"a\000ab\\""c"`],
  [`SELECT '"', 'a\u001B''\\'`, String.raw`SELECT '"', E'a\u001b''\\'`],
  [`SELECT E'\\\\\n'\n  FROM "it's"`, String.raw`SELECT E'\\\u000a' FROM "it's"`],
])('%j is printed as %j', (sql, printed) => {
  expect(oneLineSql(sql)).toBe(printed);
});

test('a shell reads the words of a printed command as they were', () => {
  const name = "a\n'b\\ \u0085é\u001B";
  const command = pastedCommand('printf', '%s', name);
  expect(command).not.toMatch(/\p{Cc}/u);
  expect(execFileSync('bash', ['-c', command], { encoding: 'utf8' })).toBe(name);
});

test('a name adds no line to the statements of an error', () => {
  const name = 'x\nDROP TABLE orders; --';
  const statements = holdingsText({ database: name, statements: [`DROP POLICY "${name}" ON t`], isOwner: false });
  const { message } = ADMIN_ERRORS.userInUse({ name, databases: name, statements });
  expect(message.split('\n').slice(1)).toEqual([
    String.raw`    -- in database x\nDROP TABLE orders; --`,
    String.raw`    DROP POLICY U&"x\000aDROP TABLE orders; --" ON t;`,
  ]);
});

test('no output controls the terminal, and JSON keeps its value', () => {
  expect(printable('a\u001B[2J\r\n\tb')).toBe('a\\u001b[2J\\r\n\tb');
  expect(JSON.parse(printable(JSON.stringify('\u009B\u2028')))).toBe('\u009B\u2028');
});

test("a script's delimiter and a plain YAML value are printed unchanged", () => {
  for (const text of ['1\u001F2', '1\u00012', 'a: b\u2028c']) expect(printable(text)).toBe(text);
});
