import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  readlinkSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { expect, onTestFinished, test } from 'vitest';
import { applyMove, planExchange, revertMove } from '../../../src/features/copies/exchange.ts';

const PARTS = ['global', 'pg_wal', 'pg_tblspc/7/PG_15_1'];

/** Live data and a parked copy, each with a separate WAL directory and a tablespace. */
async function twoCopies() {
  const root = realpathSync(mkdtempSync(`${tmpdir()}/exchange-`));
  onTestFinished(() => rmSync(root, { recursive: true }));
  for (const [owner, suffix, space] of [
    ['old', '', 'space'],
    ['new', '.copy', 'space/kornak.copy'],
  ]) {
    for (const dir of [`data${suffix}/global`, `data${suffix}/pg_tblspc`, `wal${suffix}`, `${space}/PG_15_1`])
      mkdirSync(`${root}/${dir}`, { recursive: true });
    symlinkSync(`${root}/wal${suffix}`, `${root}/data${suffix}/pg_wal`);
    symlinkSync(`${root}/${space}`, `${root}/data${suffix}/pg_tblspc/7`);
    for (const part of PARTS) writeFileSync(`${root}/data${suffix}/${part}/owner`, owner ?? '');
  }
  const moves = await planExchange({
    dataDir: `${root}/data`,
    incomingLabel: 'copy',
    keptLabel: 'kept',
    majorVersion: 15,
  });
  const owners = (name: string): string =>
    existsSync(`${root}/${name}`)
      ? [...new Set(PARTS.map((part) => readFileSync(`${root}/${name}/${part}/owner`, 'utf8')))].join()
      : 'missing';
  return { root, moves, owners };
}

test('the data directory is complete or missing after every move, and each move can be repeated', async () => {
  const { root, moves, owners } = await twoCopies();
  for (const move of moves) {
    await applyMove(move, undefined);
    await applyMove(move, undefined);
    expect(owners('data')).toBe(move === moves.at(-1) ? 'new' : 'missing');
  }
  expect(owners('data.kept')).toBe('old');
  expect(['pg_wal', 'pg_tblspc/7'].map((link) => readlinkSync(`${root}/data/${link}`))).toEqual([
    `${root}/wal`,
    `${root}/space`,
  ]);
});

test.each([0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10])(
  'an exchange that was interrupted after %i moves is reverted',
  async (applied) => {
    const { moves, owners } = await twoCopies();
    expect(moves).toHaveLength(10);
    for (const move of moves.slice(0, applied)) await applyMove(move, undefined);
    // The next move may have been applied too, for all that the journal says.
    for (const move of moves.slice(0, applied + 1).toReversed()) {
      await revertMove(move, undefined);
      await revertMove(move, undefined);
    }
    expect([owners('data'), owners('data.copy'), owners('data.kept')]).toEqual(['old', 'new', 'missing']);
  },
);

test("a copy from before an unfinished upgrade takes the tablespace's place from the upgrade's old files", async () => {
  const root = realpathSync(mkdtempSync(`${tmpdir()}/exchange-`));
  onTestFinished(() => rmSync(root, { recursive: true }));
  for (const [name, space, version] of [
    ['data', 'space', '18'],
    ['data.before-18', 'space', '15'],
    ['data.copy', 'space/kornak.copy', '15'],
  ] as const) {
    for (const dir of [`${name}/pg_tblspc`, `${space}/PG_${version}_1`])
      mkdirSync(`${root}/${dir}`, { recursive: true });
    symlinkSync(`${root}/${space}`, `${root}/${name}/pg_tblspc/7`);
    writeFileSync(`${root}/${name}/PG_VERSION`, version);
    writeFileSync(`${root}/${space}/PG_${version}_1/owner`, name);
  }
  const exchange = { dataDir: `${root}/data`, incomingLabel: 'copy', keptLabel: 'kept', majorVersion: 18 };
  for (const move of await planExchange(exchange)) await applyMove(move, undefined);
  const parts = ['space/PG_15_1', 'data/pg_tblspc/7/PG_15_1', 'data.kept/pg_tblspc/7/PG_18_1'];
  expect(parts.map((part) => readFileSync(`${root}/${part}/owner`, 'utf8'))).toEqual([
    'data.copy',
    'data.copy',
    'data',
  ]);
});
