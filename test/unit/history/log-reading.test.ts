import { appendFile, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { errorsIn } from '../../../src/features/history/record/errors.ts';
import { entriesIn } from '../../../src/postgres/access/logs/log-entries.ts';
import { LogTail } from '../../../src/postgres/access/logs/log-files.ts';
import { messagesIn } from '../../../src/postgres/access/logs/log-messages.ts';
import { troubleFrom } from '../../../src/postgres/observe/health/server-trouble.ts';

const TIME = '2026-05-01 03:00:00.000 UTC';
const errorsOf = (log: string, format: 'stderr' | 'csvlog' = 'stderr') => errorsIn(entriesIn(log, format), []).errors;

test.each([
  ['[7] app@corp.example@shop 10.0.0.5 ', 'app@corp.example', 'shop', '10.0.0.5'],
  ['[7] касса@shop_тест fd00::5 ', 'касса', 'shop_тест', 'fd00::5'],
  ['[7] user=app@corp.example,db=商店,app=a@b,client=10.0.0.5 ', 'app@corp.example', '商店', '10.0.0.5'],
  ['[7] shop@orders worker@host ', 'shop', 'orders', undefined],
  [':10.0.0.5(4711):shop@orders:[7]:', 'shop', 'orders', undefined],
  ['[7] [unknown]@[unknown] 10.0.0.5 ', undefined, undefined, '10.0.0.5'],
  ['[7] ', undefined, undefined, undefined],
])('the prefix "%s" gives the names of the session', (prefix, user, database, address) => {
  expect(entriesIn(`${TIME} ${prefix}ERROR:  division by zero`, 'stderr')).toMatchObject([
    { severity: 'ERROR', text: 'division by zero', user, database, address },
  ]);
});

const PREFIXES = ['', '%u@%d ', '%u@%d 10.0.0.5 ', 'user=%u,db=%d ', 'user=%u db=%d '];
const NAMES = [
  'ERROR:  deadlock detected',
  'x ERROR:  column "a" does not exist',
  'a@b 10.0.0.9 PANIC:  out of memory',
  'LOG:  a FATAL:  sorry, too many clients',
];

test.each(PREFIXES.flatMap((prefix) => NAMES.map((name) => [prefix, name])))(
  'with the prefix "%s", the refused user "%s" is not counted',
  (prefix, name) => {
    const log = [`FATAL:  password authentication failed for user "${name}"`, `DETAIL:  Role "${name}" does not exist.`]
      .map((text) => `${TIME} [7] ${prefix.replace('%u', name).replace('%d', 'shop')}${text}\n`)
      .join('');
    expect(errorsOf(log)).toEqual({});
  },
);

test('a severity in the name of a database is not counted', () => {
  const log = ['FATAL:  password authentication failed for user "shop"', 'DETAIL:  Connection matched line 3']
    .map((text) => `${TIME} [7] shop@x ERROR:  deadlock detected 10.0.0.5 ${text}\n`)
    .join('');
  expect(errorsOf(log)).toEqual({});
});

test('a value with an address and a severity is no trouble of the server, if the prefix has no address', () => {
  const value = '10 10.0.0.9 PANIC:  could not locate a valid checkpoint record';
  const log = `${TIME} [7] shop@shop ERROR:  invalid input syntax for type integer: "${value}"\n`;
  expect(messagesIn(log, 'stderr').flatMap((message) => troubleFrom(message) ?? [])).toEqual([]);
});

test.each([
  [`LOG:  statement: select 'a@b 10.0.0.9 FATAL:  role "shop" does not exist'`, {}],
  [`LOG:  statement: select '\n\t${TIME} [8] shop@shop 10.0.0.5 ERROR:  deadlock detected'`, {}],
  ['LOG:  statement: select 1 -- (PID 7) was terminated by signal 9', {}],
  ['ERROR:  invalid input syntax for type integer: "a" No space left on device "b"', { other: 1 }],
  ['ERROR:  could not identify column "No space left on device" in record data type', { other: 1 }],
  ['ERROR:  could not extend file "base/5/7": No space left on device', { space: 1 }],
  ['ERROR:  relation "replication_jobs" does not exist', { schema: 1 }],
  ['ERROR:  multixact "members" limit exceeded', { wraparound: 1 }],
])("a client's text in %j is not the server's", (message, errors) => {
  expect(errorsOf(`${TIME} [7] shop@shop 10.0.0.5 ${message}\n`)).toEqual(errors);
});

test('the statement of a line that is left out is not taken for that of the error before it', () => {
  const log = ['ERROR:  deadlock detected', 'STATEMENT:  select 1', 'ERROR:  bad "LOG:  x"', 'STATEMENT:  select 2'];
  expect(entriesIn(log.join('\n'), 'stderr')).toMatchObject([{ text: 'deadlock detected', statement: 'select 1' }]);
});

test.each([
  ['update users set password = "some_word" where "some_word" is null', {}],
  ['insert into users (at, password) values (now(), "some_word")', {}],
  ['insert into users (password, "some_word") values ($1, $2)', { 'schema\tcolumn "some_word" does not exist': 1 }],
  ['update users set "some_word" = 1, password = $1', { 'schema\tcolumn "some_word" does not exist': 1 }],
])('a missing column is named unless it is a password in double quotes: %s', (statement, messages) => {
  const log = `ERROR:  column "some_word" does not exist at character 9\nSTATEMENT:  ${statement}\n`;
  expect(errorsIn(entriesIn(log, 'stderr'), []).messages).toEqual(messages);
});

test.each(['user="" db="" ', '|user=|db=|client=|', 'user=;db=;', 'user=@ ', 'pg@node1 '])(
  "the server's own lines count with the prefix %j",
  (prefix) => {
    const log = [
      'LOG:  server process (PID 9) was terminated by signal 9: Killed',
      'FATAL:  could not start WAL streaming: ERROR:  requested WAL segment 01 has already been removed',
    ]
      .map((text) => `${TIME} [7] ${prefix}${text}\n`)
      .join('');
    expect(errorsOf(log)).toEqual({ crash: 1 });
    expect(messagesIn(log, 'stderr').flatMap((message) => troubleFrom(message)?.kind ?? [])).toEqual(['walRemoved']);
  },
);

test('the second line of a statement is no trouble of replication', () => {
  const log = `${TIME} [7] LOG:  statement: select '\n\tFATAL:  requested WAL segment 01 has already been removed'\n`;
  expect(messagesIn(log, 'stderr').map((message) => troubleFrom(message))).toEqual([undefined]);
});

test('a line of a statement is no CSV record, even if the text starts within that statement', () => {
  const record = (message: string) => `${TIME},shop,shop,7,,1.7,1,idle,${TIME},3/0,0,ERROR,XX000,${message},,,,,,x,,,`;
  const statement = `select '\n${record('deadlock detected')}\n${record('""out of memory""')}\n'`;
  const log = `${record('"permission denied for table a"').replace(',x,', `,"${statement}",`)}\n${record('"integer out of range"')}\n`;
  expect(errorsOf(log, 'csvlog')).toEqual({ permission: 1, range: 1 });
  expect(errorsOf(log.slice(log.indexOf('select')), 'csvlog')).toEqual({ range: 1 });
});

test('a log is followed from the start of a line', async () => {
  const dir = await mkdtemp(join(tmpdir(), 'log-tail-'));
  onTestFinished(() => rm(dir, { recursive: true }));
  const path = join(dir, 'postgres.log');
  const tail = new LogTail();
  await writeFile(path, '');
  await tail.next(path);
  await appendFile(path, `LOG:  statement: ${'ERROR:  deadlock detected '.repeat(5_000)}\nLOG:  one\n`);
  expect(await tail.next(path)).toBe('LOG:  one\n');
  await appendFile(path, "LOG:  statement: select '");
  expect(await tail.next(path)).toBe("LOG:  statement: select '");
  await appendFile(path, "ERROR:  deadlock detected'\nLOG:  two\n");
  expect(await tail.next(path)).toBe('LOG:  two\n');
});

// In quadratic time, a megabyte takes many minutes.
test.each(['ab12', 'A', ' ', 'a@', '"', 'A:  ', 'A:  \r', 'execute ', 'user=', `\n${TIME},"`])(
  'a megabyte of %j is read, and so is the error after it',
  (piece) => {
    const filler = piece.repeat(2 ** 20 / piece.length);
    const log = `${filler} Subject:  x\nLOG:  duration: ${filler}\u2028\n${TIME} [7] ERROR:  deadlock detected\n`;
    expect(errorsOf(log)).toEqual({ deadlock: 1 });
    expect(errorsOf(log, 'csvlog')).toEqual({});
    expect(messagesIn(log, 'stderr').flatMap((message) => troubleFrom(message) ?? [])).toEqual([]);
  },
);
