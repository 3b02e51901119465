import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { keepLogs } from '../../../src/postgres/jobs/rewind/keep-logs.ts';
import { deadlineIn } from '../../../src/system/deadline.ts';
import { realClock } from '../../support/real-clock.ts';

const MB = 1024 ** 2;
/** A busy machine must not use up the time for the copy. */
const STOPPED_CLOCK = { ...realClock, bootMs: () => 0 };

/** `files` are in order of age, with the current log last. Their paths are relative to the data directory. */
function server(files: Readonly<Record<string, string>>) {
  const home = fs.mkdtempSync(join(tmpdir(), 'kornak-logs-'));
  onTestFinished(() => fs.rmSync(home, { recursive: true }));
  const dataDir = join(home, 'data');
  const stateDir = join(home, 'state');
  for (const dir of [dataDir, stateDir]) fs.mkdirSync(dir);
  for (const [index, [name, text]] of Object.entries(files).entries()) {
    const path = join(dataDir, name);
    fs.mkdirSync(dirname(path), { recursive: true });
    fs.writeFileSync(path, text);
    fs.utimesSync(path, index, index);
    fs.writeFileSync(join(dataDir, 'current_logfiles'), `stderr ${name}\n`);
  }
  const warnings: string[] = [];
  const note = (text: string, level?: string) => void (level === 'WARNING' && warnings.push(text));
  /** Returns the copies by name. */
  const keep = async (id = '1') => {
    await keepLogs({ dataDir, stateDir, runAs: undefined, note }, id, deadlineIn(STOPPED_CLOCK, 60_000));
    const dir = join(stateDir, `logs-before-rewind-${id}`);
    const names = fs.existsSync(dir) ? fs.readdirSync(dir) : [];
    return Object.fromEntries(names.map((name) => [name, fs.readFileSync(join(dir, name), 'utf8')]));
  };
  return { dataDir, stateDir, warnings, keep };
}

test('the logs of the crash and of later starts are kept, wherever log_directory is in the data directory', async () => {
  const { keep, warnings } = server({ 'pg_log/a.log': 'PANIC', 'pg_log/empty.log': '', 'pg_log/b.log': 'started' });
  expect([await keep(), warnings]).toEqual([{ 'a.log': 'PANIC', 'b.log': 'started' }, []]);
});

test('only the ends of the newest large files are kept, and 16 MB in all', async () => {
  const large = `${'x'.repeat(5 * MB)}PANIC`;
  const kept = await server(Object.fromEntries([1, 2, 3, 4, 5].map((day) => [`log/${day}.log`, large]))).keep();
  expect(Object.entries(kept).map(([name, text]) => [name, text.length, text.slice(-5)])).toEqual(
    [2, 3, 4, 5].map((day) => [`${day}.log`, 4 * MB, 'PANIC']),
  );
});

test('only the logs of the last three rewinds are kept', async () => {
  const { keep, stateDir } = server({ 'log/a.log': 'PANIC' });
  for (const id of ['1', '2', '3', '4', '4']) expect(await keep(id)).toEqual({ 'a.log': 'PANIC' });
  expect(fs.readdirSync(stateDir)).toEqual([2, 3, 4].map((id) => `logs-before-rewind-${id}`));
});

test.each([
  ['without the logging collector', {}, {}],
  ['if the logs are outside the data directory', { '../logs/a.log': 'PANIC' }, {}],
  ['beside logs in the data directory itself', { 'server.key': 'secret', 'a.log': 'PANIC' }, { 'a.log': 'PANIC' }],
])('nothing else is copied %s', async (_, files, expected) => {
  const { keep, warnings } = server(files);
  expect([await keep(), warnings]).toEqual([expected, []]);
});

test('a link among the logs is not followed', async () => {
  const { keep, dataDir } = server({ 'server.key': 'secret', 'log/a.log': 'PANIC' });
  fs.symlinkSync('../server.key', join(dataDir, 'log/b.log'));
  expect(await keep()).toEqual({ 'a.log': 'PANIC' });
});

test('a copy that fails only causes a warning', async () => {
  const { keep, stateDir, warnings } = server({ 'log/a.log': 'PANIC' });
  fs.rmdirSync(stateDir);
  expect([await keep(), warnings]).toEqual([{}, [expect.stringContaining(stateDir)]]);
});

test('a disk that does not answer holds up the rewind for no more than a moment', async () => {
  const { dataDir, warnings } = server({});
  const list = join(dataDir, 'current_logfiles');
  // Opening a named pipe blocks until it has a writer.
  execFileSync('mkfifo', [list]);
  await keepLogs(
    { dataDir, stateDir: dataDir, runAs: undefined, note: (text) => void warnings.push(text) },
    '1',
    deadlineIn(realClock, 60_000),
  );
  fs.writeFileSync(list, '');
  expect(warnings).toEqual([expect.stringContaining('took too long')]);
});
