import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { readAccepted } from '../../../src/agent/settings/accepted-file.ts';
import { GrantStateFile } from '../../../src/agent/grant-state-file.ts';
import { emptyTablespaces } from '../../../src/postgres/jobs/directories/clone-tablespaces.ts';
import { writeGenerated } from '../../../src/postgres/access/conf/generated-file.ts';
import { restoreOwnFiles } from '../../../src/postgres/jobs/directories/own-files.ts';
import { readSharedConfig } from '../../../src/postgres/access/conf/shared-config-file.ts';
import { isPauseNoted } from '../../../src/postgres/access/data/pause-note.ts';
import { unfinishedWork } from '../../../src/postgres/access/data/unfinished-mark.ts';
import type { JobContext } from '../../../src/postgres/jobs/context/job-context.ts';
import type { PostgresOptions } from '../../../src/postgres/access/base/options.ts';
import { readRecords, walDirOf } from '../../../src/postgres/jobs/directories/divergence-archive.ts';
import { deadlineIn } from '../../../src/system/deadline.ts';
import { realClock } from '../../support/real-clock.ts';
import { released } from './released.ts';

type Files = Readonly<Record<string, string>>;

const files = released('files', '0.1.0') as { stateDir: Files; dataDir: Files; unfinished: Files };
const DIVERGENCE_ID = '20261226T181206';

let home: string;
let options: PostgresOptions;

function writeFiles(directory: string, contents: Files): void {
  for (const [name, text] of Object.entries(contents)) {
    mkdirSync(dirname(join(directory, name)), { recursive: true });
    writeFileSync(join(directory, name), text.replaceAll('/srv/kornak/b', home));
  }
}

const textOf = (directory: string, name: string): string => readFileSync(join(directory, name), 'utf8');
const jsonOf = (directory: string, name: string): object => JSON.parse(textOf(directory, name)) as object;

beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), 'kornak-compat-'));
  // The readers need no more than these options.
  options = { dataDir: join(home, 'data'), stateDir: join(home, 'data.kornak'), clock: realClock } as PostgresOptions;
  writeFiles(options.stateDir, files.stateDir);
  writeFiles(options.dataDir, { ...files.dataDir, PG_VERSION: '15\n' });
});
afterEach(() => rmSync(home, { recursive: true }));

test('accepted settings', async () => {
  expect(await readAccepted(options)).toMatchObject({ ...jsonOf(options.stateDir, 'settings.json'), fitsData: true });
});

test('failsafe grants', async () => {
  expect(await new GrantStateFile(options.stateDir).read()).toMatchObject({
    kind: 'read',
    grants: [{ leader: 'b', asked: { term: 117, number: 941273 }, receivedMs: 964926.02401, lengthMs: 3_000 }],
  });
});

test('the maintenance marker', () => {
  expect(isPauseNoted(options)).toBe(true);
});

test.each(Object.entries(files.unfinished))('the marker of an interrupted %s', async (work, text) => {
  writeFiles(options.stateDir, { unfinished: text });
  expect(await unfinishedWork(options)).toBe(work);
});

test('the directories of an interrupted clone are emptied', async () => {
  writeFiles(home, { 'wal/000000010000000000000002': 'partial' });
  await emptyTablespaces(options);
  expect(readdirSync(join(home, 'wal'))).toEqual([]);
});

test('a divergence record and its WAL', async () => {
  expect(await readRecords(options)).toMatchObject([jsonOf(options.stateDir, `divergence/${DIVERGENCE_ID}.json`)]);
  expect(readdirSync(walDirOf(options, DIVERGENCE_ID))).toEqual(['00000002.history']);
});

test('files saved before a rewind are restored', async () => {
  await restoreOwnFiles({ options, deadline: deadlineIn(realClock, 10_000) } as JobContext);
  expect(textOf(options.dataDir, 'site.conf')).toBe("work_mem = '8MB'\n");
});

test('a generated pg_hba.conf is not mistaken for an edited one', async () => {
  writeFiles(options.dataDir, { 'pg_hba.conf': textOf(options.stateDir, 'before-rewind/pg_hba.conf') });
  await writeGenerated(
    options,
    { path: join(options.dataDir, 'pg_hba.conf'), mode: 0o600, owner: undefined },
    '# new\n',
  );
  expect(textOf(options.dataDir, 'pg_hba.conf')).toMatch(/^# new/);
  expect(existsSync(join(options.stateDir, 'replaced'))).toBe(false);
});

test('the copy of the dynamic configuration', async () => {
  expect(await readSharedConfig(options)).toEqual(jsonOf(options.dataDir, 'patroni.dynamic.json'));
});
