// Old data that contains root's files. The agent's work runs in a process of PostgreSQL's account, because root may delete any file.
import { chownSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { userInfo } from 'node:os';
import { describe, expect, onTestFinished, test } from 'vitest';
import { POSTGRES_ERRORS } from '../../../src/errors/postgres.ts';
import { AS_POSTGRES } from '../../../src/local/process/postgres-account.ts';
import { run } from '../../../src/local/process/run.ts';
import { PostgresBench } from '../../support/postgres-member.ts';

const built = (path: string) => JSON.stringify(`${import.meta.dirname}/../../../dist/${path}.js`);
const REMOVAL = { kind: 'setAside', work: 'diverged', remove: true, isConfirmed: true };

function member() {
  const bench = new PostgresBench();
  onTestFinished(() => bench.close());
  const home = bench.directory('home');
  const place = { dataDir: `${home}/data`, stateDir: bench.directory('state') };
  /** Creates a directory of PostgreSQL's account, with root's directory among its own. */
  const fill = (name: string): void => {
    bench.directory(`home/${name}`);
    for (const own of ['a', 'base', 'global', 'z']) writeFileSync(`${bench.directory(`home/${name}/${own}`)}/1`, '');
    mkdirSync(`${home}/${name}/old`, { mode: 0o755 });
    writeFileSync(`${home}/${name}/old/postgresql.conf`, '');
  };
  const setAside = (job: object) => {
    const script = `import { setAside } from ${built('postgres/jobs/directories/set-aside')};
      import { deadlineIn } from ${built('system/deadline')};
      import { PROCESS_CLOCK } from ${built('system/process-clock')};
      const clock = { ...PROCESS_CLOCK, wallAt: () => '2026-05-06T07:08:09Z' };
      const options = { ...${JSON.stringify(place)}, clock, note: console.log };
      const postmaster = { find: () => undefined };
      await setAside({ options, postmaster, progress() {}, deadline: deadlineIn(PROCESS_CLOCK, 20000) }, ${JSON.stringify(job)});`;
    return run([...AS_POSTGRES, process.execPath, '--input-type=module', '-e', script]);
  };
  const contents = () => Object.fromEntries(readdirSync(home).map((name) => [name, readdirSync(`${home}/${name}`)]));
  return { home, fill, setAside, contents };
}

describe.runIf(userInfo().uid === 0)("root's directory", () => {
  test('does not block the removal of the data, and is not reported as deleted', async () => {
    const { fill, setAside, contents } = member();
    fill('data');
    const { code, stdout } = await setAside(REMOVAL);
    expect([code, contents()]).toEqual([0, { data: [], 'data.leftover-2026-05-06T070809': ['old'] }]);
    expect(stdout).toContain(POSTGRES_ERRORS.filesLeftOver.code);
  });

  test('in an interrupted clone does not block the next one', async () => {
    const { fill, setAside, contents } = member();
    for (const name of ['data', 'data.clone-2026-01-01T000000']) fill(name);
    expect(await setAside({ kind: 'setAside', work: 'clone' })).toMatchObject({ code: 0 });
    expect(contents()).toMatchObject({ data: [], 'data.leftover-2026-01-01T000000': ['old'] });
  });

  test('does not count as a copy when nothing else is left', async () => {
    const { fill, setAside, contents } = member();
    for (const name of ['data', ...[1, 2, 3].map((day) => `data.leftover-2026-01-0${day}T000000`)]) fill(name);
    expect(await setAside({ kind: 'setAside', work: 'diverged' })).toMatchObject({ code: 0 });
    expect(contents()).toMatchObject({ data: [], 'data.diverged-2026-05-06T070809': expect.arrayContaining(['base']) });
  });

  test('in a data directory that cannot be renamed stops the removal before it deletes anything', async () => {
    const { home, fill, setAside, contents } = member();
    fill('data');
    chownSync(home, 0, 0);
    const before = contents();
    expect(await setAside(REMOVAL)).toMatchObject({ code: 1, stderr: expect.stringContaining(`${home}/data/old`) });
    expect(contents()).toEqual(before);
  });
});
