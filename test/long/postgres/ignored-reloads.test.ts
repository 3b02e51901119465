// Mistakes that make PostgreSQL ignore every reload. A real reload says which answer is right.
import { appendFileSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { PostmasterId } from '../../../src/core/model/local-postgres.ts';
import { reload } from '../../../src/postgres/jobs/server/reload.ts';
import { ReloadWatch } from '../../../src/postgres/observe/fitness/reload-watch.ts';
import { PostgresBench, type PostgresMember } from '../../support/postgres-member.ts';
import { eventually, realClock } from '../../support/real-clock.ts';

const BASE = 'postgresql.base.conf';
const bench = new PostgresBench();
let a: PostgresMember;
let postmaster: PostmasterId;

beforeAll(async () => {
  a = await bench.primary('a');
  const observed = await a.observe();
  if (observed.postmaster === undefined) throw new Error('PostgreSQL does not run');
  postmaster = observed.postmaster;
});
afterAll(() => bench.close());

/** A watch whose clock moves only when the test says so. */
function watching() {
  const state = { nowMs: 0, signals: 0 };
  const clock = { ...realClock, bootMs: () => state.nowMs };
  const send = (server: PostmasterId): void => {
    state.signals += 1;
    reload(server);
  };
  const watch = new ReloadWatch({ ...a.options, clock }, send, () => undefined);
  watch.consider(postmaster, false);
  const check = (): Promise<void> => {
    state.nowMs += 60_000;
    return watch.check(postmaster);
  };
  return { watch, state, check };
}

async function withLines(name: string, lines: string, work: (path: string) => Promise<void>): Promise<void> {
  const path = join(a.options.dataDir, name);
  const original = readFileSync(path, 'utf8');
  appendFileSync(path, `${lines}\n`);
  try {
    await work(path);
  } finally {
    writeFileSync(path, original);
  }
}

async function marker(): Promise<unknown> {
  return (await a.sql(`SELECT current_setting('app.marker', true) AS value`))[0]?.['value'];
}

test.each([
  [BASE, '# nothing', undefined],
  [BASE, 'work_mem = 1G', undefined],
  [BASE, 'shared_buffers = 24MB\nwal_buffers = 1MB', undefined],
  [BASE, "include_if_exists 'absent.conf'", undefined],
  [BASE, "work_men = 'hunter2'", /base\.conf, line \d+: unrecognized configuration parameter "work_men"$/],
  [BASE, 'app.secret = a hunter2', /base\.conf, line \d+: syntax error$/],
  [BASE, "include 'absent.conf'", /absent\.conf cannot be opened$/],
  [BASE, "include_dir 'absent.d'", /absent\.d cannot be opened$/],
  ['postgresql.auto.conf', 'work_mem = 64 MB', /auto\.conf, line \d+: syntax error$/],
])('%s with %j is named exactly if the reload has no effect', async (name, lines, mistake) => {
  const { watch, check } = watching();
  const value = String(Math.random());
  await withLines(name, `app.marker = '${value}'\n${lines}`, async () => {
    reload(postmaster);
    await check();
    // A new session inherits what the postmaster has read.
    expect((await marker()) === value).toBe(mistake === undefined);
    expect(watch.concerns).toEqual(
      mistake ? [{ kind: 'reload', detail: expect.stringMatching(mistake) as string }] : [],
    );
  });
});

test('ignored reloads are combined, and the last one takes effect after the correction', async () => {
  const { watch, state, check } = watching();
  await withLines(BASE, "app.marker = 'wanted'", async () => {
    await withLines(BASE, 'work_men = 1MB', async () => {
      await check();
      for (let cycle = 0; cycle < 60; cycle += 1, state.nowMs += 50) watch.reload(postmaster);
      expect(state.signals).toBe(3);
      watch.consider(postmaster, false);
      await check();
      watch.consider(postmaster, false);
      expect(state.signals).toBe(4);
      expect(await marker()).not.toBe('wanted');
    });
    await check();
    await eventually('the setting applies', async () => (await marker()) === 'wanted');
    await check();
    expect([watch.concerns, state.signals]).toEqual([[], 5]);
  });
});

test('a correction causes no reload that nobody has asked for, and sound files delay none', async () => {
  const { watch, state, check } = watching();
  await withLines(BASE, 'work_men = 1MB', check);
  await check();
  expect(state.signals).toBe(0);
  for (let cycle = 0; cycle < 5; cycle += 1) watch.reload(postmaster);
  expect(state.signals).toBe(5);
});

test('what the agent repairs before a reload is no mistake', async () => {
  const { watch, check } = watching();
  await withLines('postgresql.conf', 'work_men = 1MB', check);
  expect(watch.concerns).toEqual([]);
  await withLines(BASE, '', async (path) => {
    rmSync(path);
    await check();
  });
  expect(watch.concerns).toEqual([]);
});
