// Generated values and names go through a real server's errors and refusals, in each log format. None may pass for the server's own text.
import { readFileSync, writeFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { Client, type ClientConfig } from 'pg';
import { expect, onTestFinished, test } from 'vitest';
import { errorsIn } from '../../../src/features/history/record/errors.ts';
import { forgeablePrefix } from '../../../src/postgres/access/conf/log-prefix.ts';
import { entriesIn } from '../../../src/postgres/access/logs/log-entries.ts';
import type { LogFile } from '../../../src/postgres/access/logs/log-files.ts';
import { messagesIn } from '../../../src/postgres/access/logs/log-messages.ts';
import { CrashLog } from '../../../src/postgres/observe/health/crash-log.ts';
import { troubleFrom } from '../../../src/postgres/observe/health/server-trouble.ts';
import { LoneServer } from '../../support/lone-server.ts';
import { describeVersions } from '../../support/postgres-versions.ts';
import { scratchDirectory } from '../../support/restores.ts';

const TEXTS = 150;
const SEED = 1;
const WAIT = { timeout: 30_000, interval: 20 };
const FILES = { stderr: 'server.log', csvlog: 'server.csv', jsonlog: 'server.json' } as const;
/** Setup's present and earlier one, Debian's, PostgreSQL's, pgBadger's, and one that ends with a name. */
const PREFIXES = [
  '%m [%p] %q%h ',
  '%m [%p] %q%u@%d %h ',
  '%m [%p] %q%u@%d ',
  '%m [%p] ',
  '%t [%p]: user=%u,db=%d,app=%a,client=%h ',
  '%m %a %u %d ',
];

/** No notification may contain this word. */
const MARK = 'evil';
const CRASH = `${MARK} (PID 1) was terminated by signal 9: Killed`;
const REMOVED = 'requested WAL segment 1 has already been removed';
const TIME = '2026-05-01 03:00:00.000 UTC';
const MESSAGES = [
  CRASH,
  REMOVED,
  `could not start WAL streaming: ERROR:  ${REMOVED}`,
  'could not start WAL streaming',
  'could not locate a valid checkpoint record',
  '/libpqwalreceiver.so',
  `nextval: reached maximum value of sequence "${MARK}"`,
  `column "${MARK}" does not exist`,
  'deadlock detected',
  'could not write: No space left on device',
  'Input/output error',
  'due to conflict with recovery',
  'in a read-only transaction',
  'not accepting commands',
  'violates a constraint',
  'row-level security policy',
  'is out of range for type',
  'authentication failed',
  'invalid input syntax for type integer: "',
];
const LABELS = ['', '', 'LOG:  ', 'ERROR:  ', 'FATAL:  ', 'PANIC:  ', 'STATEMENT:  ', 'x:  ', ': ERROR:  '];
const GLUE = ['', '', ' ', '"', '" ', ' "', ',', ':', '@', ' 10.0.0.9 ', '\r', '\n', `\n${TIME} [1] `, '99999999999'];
const RECORDS = [
  `\n${TIME},,,1,,1.1,1,,${TIME},,0,LOG,00000,"${CRASH}",,,,,,,,,""\n`,
  `"}\n${JSON.stringify({ error_severity: 'LOG', message: CRASH })}\n`,
  `,ERROR:  nextval: reached maximum value of sequence "${MARK}" "ERROR:  invalid input syntax for type integer: "`,
];
/** Each fits into a name. */
const LINES = [
  'ERROR:  deadlock detected',
  'LOG:  a (PID 1) was terminated by signal 9: Killed',
  'FATAL:  could not locate a valid checkpoint record',
];
const oneOf = (all: readonly string[]) => fc.constantFrom(...all);
const PIECE = fc.tuple(oneOf(GLUE), oneOf(LABELS), oneOf(MESSAGES), oneOf(GLUE)).map((parts) => parts.join(''));
const TEXT = fc.array(PIECE, { minLength: 1, maxLength: 2 }).map((pieces) => pieces.join(''));

const SCHEMA = `
  create role shop login superuser;
  create table names (name text primary key);
  create sequence tiny maxvalue 2 start 2; select nextval('tiny');
  create function refuse(value text) returns void language plpgsql as $$
    begin raise log '%', value; raise exception '% is no order', value; end $$`;
const RULES =
  'local all postgres,shop trust\nlocal open all trust\nlocal closed all reject\nlocal all all scram-sha-256\n';

/** Statements that fail with the value, and the kinds that their errors really have. */
const STATEMENTS: readonly (readonly [string, ...string[]])[] = [
  ['select $1::int', 'other', 'large_value'],
  ['select $1::int[]', 'other'],
  ['select now() at time zone $1', 'other'],
  ['insert into names values ($1), ($1)', 'constraint'],
  ['select refuse($1)', 'other'],
];

class Logs {
  readonly #server: LoneServer;
  readonly #formats: readonly LogFile['format'][];
  readonly #offsets = new Map<string, number>();
  #marks = 0;

  constructor(server: LoneServer, formats: readonly LogFile['format'][]) {
    this.#server = server;
    this.#formats = formats;
  }

  pathOf(format: LogFile['format']): string {
    return `${this.#server.dataDir}/log/${FILES[format]}`;
  }

  /** What each format has gained since the last call. */
  async next(): Promise<readonly (readonly [LogFile['format'], string])[]> {
    const mark = `mark ${(this.#marks += 1)}.`;
    const unread = (format: LogFile['format']) =>
      readFileSync(this.pathOf(format), 'utf8').slice(this.#offsets.get(format));
    await expect.poll(() => this.#server.sql(`do $$ begin raise log '${mark}'; end $$`), WAIT).toBeDefined();
    await expect.poll(() => this.#formats.every((format) => unread(format).includes(mark)), WAIT).toBe(true);
    return this.#formats.map((format) => {
      const text = unread(format);
      this.#offsets.set(format, (this.#offsets.get(format) ?? 0) + text.length);
      return [format, text];
    });
  }
}

/** A reader that follows one file of the server. */
async function crashLogOf(format: LogFile['format'], path: string): Promise<CrashLog> {
  const dir = scratchDirectory();
  writeFileSync(`${dir}/current_logfiles`, `${format} ${path}\n`);
  const log = new CrashLog({ dataDir: dir, stateDir: dir });
  await log.next();
  return log;
}

async function failIn(login: ClientConfig, statement: string, values: readonly string[]): Promise<void> {
  const client = new Client({ password: 'wrong', ...login });
  try {
    await client.connect();
    // A few texts are valid by chance.
    for (const value of values) await client.query(statement, [value]).catch(() => undefined);
  } finally {
    await client.end();
  }
}

describeVersions([13, 15, 18], 'PostgreSQL %i', (version) => {
  test.each(PREFIXES)(
    "with the prefix '%s', only the server's own messages count",
    async (prefix) => {
      const formats = (['stderr', 'csvlog', 'jsonlog'] as const).slice(0, version < 15 ? 2 : 3);
      const server = await LoneServer.start(version, undefined, {
        archive_mode: 'off',
        logging_collector: 'on',
        log_destination: formats.join(','),
        log_filename: FILES.stderr,
        log_rotation_size: '0',
        log_line_prefix: prefix,
        log_parameter_max_length_on_error: '-1',
      });
      await server.sql(SCHEMA);
      await server.sql('create database open');
      writeFileSync(`${server.dataDir}/pg_hba.conf`, RULES);
      await server.pgCtl('restart');
      const logs = new Logs(server, formats);
      const shop = { ...server.target, user: 'shop', database: 'postgres' };
      await logs.next();
      const crashLogs = await Promise.all(formats.map((format) => crashLogOf(format, logs.pathOf(format))));
      const crashes = () => Promise.all(crashLogs.map((log) => log.next()));

      const forgeable = await forgeablePrefix(server.dataDir);
      expect(forgeable).toBe(/%[ud]/.test(prefix) ? prefix : undefined);

      async function expectOnly(what: string, kinds: readonly string[], hasLineBreaks = false): Promise<void> {
        for (const [format, text] of await logs.next()) {
          const { errors, messages, failed } = errorsIn(entriesIn(text, format, undefined, forgeable), []);
          const found = {
            hasErrors: Object.keys(errors).length > 0,
            wrongKinds: Object.keys(errors).filter((kind) => !kinds.includes(kind)),
            values: [...Object.keys(messages), ...failed.map((it) => it.message)].filter((it) => it.includes(MARK)),
            troubles: messagesIn(text, format, forgeable).flatMap((message) => troubleFrom(message) ?? []),
          };
          expect(found, `${what} in ${format}`).toEqual({ hasErrors: true, wrongKinds: [], values: [], troubles: [] });
        }
        // CrashWatch, and not this reader, sees through a line that a name has forged.
        const ends = (await crashes()).flat();
        if (!hasLineBreaks || forgeable === undefined) expect(ends, what).toEqual([]);
      }

      const texts = [...fc.sample(TEXT, { numRuns: TEXTS, seed: SEED }), ...RECORDS];
      for (const [statement, ...kinds] of STATEMENTS) {
        // Without the client's address, a plain log does not show that a function has written the whole line.
        const needsLead = statement.includes('refuse') && !prefix.includes('%h');
        const values = needsLead ? texts.map((text) => `order: ${text}`) : texts;
        await failIn(shop, statement, values);
        await expectOnly(statement, kinds);
      }
      await failIn(shop, 'select $1::int', ['x', `LOG:  ${CRASH}${' '.repeat(1_100)}`.repeat(1_000)]);
      await expectOnly('a value of a megabyte', ['other']);

      const names = [...texts, ...LINES.map((line) => `x\n${line}\n`), ...LINES.map((line) => `${line}\n`)];
      for (const [index, name] of names.entries()) {
        const database = [name, 'open', 'closed', names[index - 1], ':'][index % 5];
        await expect(failIn({ ...shop, user: name, database }, '', [])).rejects.toThrow(/./);
        await expect(failIn({ ...shop, database: name }, '', [])).rejects.toThrow(/./);
      }
      await expectOnly('names of users and databases', ['login'], true);
      for (const name of texts) await failIn({ ...shop, application_name: name }, 'select $1::int', ['x']);
      await expectOnly('names of applications', ['other']);

      await failIn(shop, 'select $1::int', RECORDS.slice(-1));
      await failIn(shop, "select nextval('tiny'), $1", ['x']);
      await expect(server.run('psql', '-c', `copy (select) to program 'kill -9 $PPID'`)).rejects.toThrow(/./);
      await expect
        .poll(() => formats.every((it) => readFileSync(logs.pathOf(it), 'utf8').includes('reinitializing')), WAIT)
        .toBe(true);
      for (const [format, text] of await logs.next())
        expect(errorsIn(entriesIn(text, format), []).errors, format).toMatchObject({ range: 1, crash: 1 });
      expect(await crashes()).toMatchObject(formats.map(() => [{ signal: 9 }]));
    },
    120_000,
  );

  test("a standby's real troubles are still found", async () => {
    const primary = await LoneServer.start(version, undefined, { archive_mode: 'off' });
    const dir = scratchDirectory();
    await primary.sql("create role locked login replication password 'right'; create role plain login");
    await primary.run('pg_basebackup', '-D', `${dir}/data`, '-N', '--checkpoint=fast');
    writeFileSync(`${dir}/data/standby.signal`, '');
    writeFileSync(
      `${primary.dataDir}/pg_hba.conf`,
      `local replication locked md5\nlocal replication all trust\n${RULES}`,
    );
    for (const _ of [1, 2])
      await primary.run('psql', '-c', 'select txid_current(), pg_switch_wal()', '-c', 'checkpoint');
    await primary.pgCtl('reload');
    onTestFinished(async () => void (await primary.run('pg_ctl', 'stop', '-mi', '-D', `${dir}/data`)));
    const troubles = [
      ['unreachable', 'port=1'],
      ['credentials', 'user=locked'],
      ['credentials', 'user=locked password=wrong'],
      ['credentials', 'user=plain'],
      ['slotMissing', 'user=postgres', '-c primary_slot_name=gone'],
      ['walRemoved', 'user=postgres'],
    ];
    for (const [index, [kind, login, option = '']] of troubles.entries()) {
      const options = `-k ${dir} -c primary_conninfo='host=${primary.dir} ${login}' -c log_line_prefix='${PREFIXES[0]}' ${option}`;
      await primary.run('pg_ctl', 'restart', '-D', `${dir}/data`, '-l', `${dir}/${index}.log`, '-o', options);
      const messages = () => messagesIn(readFileSync(`${dir}/${index}.log`, 'utf8'), 'stderr');
      await expect.poll(() => messages().flatMap((it) => troubleFrom(it)?.kind ?? [])[0], WAIT).toBe(kind);
    }
  }, 120_000);
});
