import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { errorsIn } from '../../../src/features/history/record/errors.ts';
import { statementResults } from '../../../src/features/history/record/failing-statements.ts';
import { withOwners } from '../../../src/features/history/record/session-owners.ts';
import { parseRefusal } from '../../../src/features/history/refusals.ts';
import { forgeablePrefix } from '../../../src/postgres/access/conf/log-prefix.ts';
import { entriesIn } from '../../../src/postgres/access/logs/log-entries.ts';
import { messagesIn } from '../../../src/postgres/access/logs/log-messages.ts';
import { troubleFrom } from '../../../src/postgres/observe/health/server-trouble.ts';

const TIME = '2026-05-01 03:00:00.000 UTC';
const DEBIAN = '%m [%p] %q%u@%d ';
const BROKEN = 'FATAL:  could not locate a valid checkpoint record';
const REFUSED = 'FATAL:  password authentication failed for user "shop"';

const line = (prefix: string, text: string, user = 'shop', database = 'orders'): string =>
  `${prefix.replaceAll(/%./g, (escape) => ({ '%m': TIME, '%p': '7', '%u': user, '%d': database, '%h': '10.0.0.5' })[escape] ?? '')}${text}\n`;
const errorsOf = (log: string, prefix?: string) => errorsIn(entriesIn(log, 'stderr', undefined, prefix), []);
const troublesOf = (log: string, prefix?: string) =>
  messagesIn(log, 'stderr', prefix).flatMap((it) => troubleFrom(it)?.kind ?? []);

test.each([DEBIAN, '%m [%p] %q%u@%d %h ', '%m %u %d ', '%m [%p]: user=%u,db=%d,client=%h '])(
  'with the prefix "%s", a name forges no error and no trouble, and real ones still count',
  (prefix) => {
    for (const forged of [BROKEN, 'ERROR:  deadlock detected', `${TIME} [1] ERROR:  deadlock detected`.slice(0, 60)]) {
      const log = [REFUSED, 'DETAIL:  Connection matched']
        .map((text) => line(prefix, text, 'shop', `x\n${forged}\n`))
        .join('');
      expect([errorsOf(log, prefix).errors, troublesOf(log, prefix)]).toEqual([{ login: 1 }, []]);
      expect(errorsOf(log).errors['deadlock'] ?? troublesOf(log).length).toBeGreaterThan(0);
    }
    const real = ['ERROR:  deadlock detected', 'DETAIL:  Process 1 waits', 'STATEMENT:  select 1', REFUSED, REFUSED];
    expect(errorsOf(real.map((text) => line(prefix, text)).join(''), prefix).errors).toEqual({ deadlock: 1, login: 2 });
  },
);

test('a name that fills a malformed startup packet forges nothing', () => {
  const name = `x\n${TIME} [1] ${BROKEN}\n${'y'.repeat(5_000)}`;
  const log = line(DEBIAN, 'FATAL:  invalid value for parameter "replication": "z"', name);
  expect([troublesOf(log), troublesOf(log, DEBIAN)]).toEqual([['broken'], []]);
});

test("the server's own trouble counts beside a refused login", () => {
  expect(troublesOf(`${TIME} [1] ${BROKEN}\n${line(DEBIAN, REFUSED)}`, DEBIAN)).toEqual(['broken']);
});

test('the prefix comes from the file that the server was started with, and from ALTER SYSTEM', async () => {
  const dir = await mkdtemp(join(tmpdir(), 'kornak-prefix-'));
  onTestFinished(() => rm(dir, { recursive: true }));
  expect(await forgeablePrefix(dir)).toBeUndefined();
  await writeFile(join(dir, 'postmaster.opts'), `/bin/postgres "-D" "${dir}" "--config-file=${dir}/own.conf"\n`);
  await writeFile(join(dir, 'own.conf'), `log_line_prefix = '${DEBIAN}'\n`);
  expect(await forgeablePrefix(dir)).toBe(DEBIAN);
  await writeFile(join(dir, 'postgresql.auto.conf'), "log_line_prefix = '%m 100%%u %q%h '\n");
  expect(await forgeablePrefix(dir)).toBeUndefined();
});

test.each([
  ['10.0.0.5 ', []],
  ['[local] ', []],
  ['fd00::5(4711) ', []],
  ['', ['broken']],
  ['10.0.0.1 shop: ', ['broken']],
])('after "%s", a message is the trouble %j', (rest, troubles) => {
  expect(troublesOf(`${TIME} [7] ${rest}${BROKEN}\n`)).toEqual(troubles);
});

test("with setup's prefix, a refusal has its user, and an error the names of its process", () => {
  const log = [REFUSED, 'ERROR:  deadlock detected', 'STATEMENT:  select 1']
    .map((text) => line('%m [%p] %h ', text))
    .join('');
  const entries = withOwners(entriesIn(log, 'stderr'), (pid) =>
    pid === 7 ? { user: 'shop', database: 'orders' } : undefined,
  );
  const { refusals, failed } = errorsIn(entries, []);
  expect(Object.keys(refusals).map(parseRefusal)).toMatchObject([{ user: 'shop', address: '10.0.0.5' }]);
  expect(failed).toMatchObject([{ database: 'orders', kind: 'deadlock' }]);
});

test.each([
  [['1/orders', '2/orders'], 'orders'],
  [['1/orders', '1/staging'], ''],
])('a failed statement of an ended session that has worked as %j has the database "%s"', (keys, database) => {
  const failed = [{ statement: 'select 1', database: '', kind: 'deadlock', message: '' }];
  const { failures } = statementResults(
    failed,
    { keysOf: () => keys },
    { totalsOf: () => ({ calls: 1, newCalls: 0 }) },
  );
  expect(failures).toMatchObject([{ database }]);
});

test('a short statement counts although a message follows it, but a forged one replaces none', () => {
  const prefix = '%m %u %d ';
  const error = `ERROR:  ${'x'.repeat(150)}`;
  const log = [error, 'STATEMENT:  select 1', 'LOG:  checkpoint starting'].map((text) => line(prefix, text)).join('');
  const forged =
    [error, 'STATEMENT:  select 1'].map((text) => line(prefix, text)).join('') +
    line(prefix, REFUSED, 'x\nSTATEMENT:  select 2\n');
  for (const text of [log, forged]) expect(errorsOf(text, prefix).failed).toMatchObject([{ statement: 'select 1' }]);
});
