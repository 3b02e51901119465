import { expect, test } from 'vitest';
import { finishedTask, runCtl } from '../ctl/run-ctl.ts';

const AT = '2030-01-01T00:00:00Z';
const RUN = { ok: true, member: 'postgresql1', started_at: AT, finished_at: AT, duration_ms: 1, label: 'F' };
const FACTS = { restore_ms: 1, replayed_lsn: '0/0', last_commit_at: null, amcheck: 'skipped', queries: 0 };

function drill(more: object, ...flags: string[]) {
  const api = () => finishedTask('backup', { ...RUN, ...FACTS, ...more });
  return runCtl(['backup', 'drill', '--label', 'F', ...flags], { api, isStrict: true });
}

test('a drill that could check only the files fails, and keeps its result', async () => {
  expect((await drill({})).code).toBe(0);
  const filesOnly = { not_started: 'install postgresql-14' };
  const { code, session } = await drill(filesOnly);
  expect([code, session.terminal.talkLines.at(-1)]).toEqual([1, expect.stringMatching(/KN0179.*postgresql-14/)]);
  const json = await drill(filesOnly, '--json');
  expect(json.code).toBe(1);
  expect(JSON.parse(json.session.terminal.text)).toMatchObject({ ...filesOnly, ok: false, code: 'KN0179' });
});
