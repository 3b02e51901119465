// Saving the operator's files before a rewind. It runs in a process of PostgreSQL's account, because root may write any file.
import { existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { AS_POSTGRES } from '../../../src/local/process/postgres-account.ts';
import { run } from '../../../src/local/process/run.ts';
import { PostgresBench } from '../../support/postgres-member.ts';

const built = (path: string) => JSON.stringify(`${import.meta.dirname}/../../../dist/${path}.js`);

function member() {
  const bench = new PostgresBench();
  onTestFinished(() => bench.close());
  const options = { dataDir: bench.directory('data'), stateDir: bench.directory('state') };
  const script = `import { saveOwnFiles } from ${built('postgres/jobs/directories/own-files')};
    import { deadlineIn } from ${built('system/deadline')};
    import { PROCESS_CLOCK } from ${built('system/process-clock')};
    await saveOwnFiles({ options: ${JSON.stringify(options)}, deadline: deadlineIn(PROCESS_CLOCK, 20000) });`;
  return { ...options, save: () => run([...AS_POSTGRES, process.execPath, '--input-type=module', '-e', script]) };
}

test('a file that pg_rewind could not write becomes writable', async () => {
  const { dataDir, save } = member();
  const path = `${dataDir}/server.crt`;
  writeFileSync(path, 'certificate', { mode: 0o444 });
  expect(await save()).toMatchObject({ code: 0 });
  expect(await run([...AS_POSTGRES, 'test', '-w', path])).toMatchObject({ code: 0 });
  expect(readFileSync(path, 'utf8')).toBe('certificate');
});

test('a directory that pg_rewind could not write stops the rewind', async () => {
  const { dataDir, save } = member();
  mkdirSync(`${dataDir}/certs`, { mode: 0o555 });
  expect(await save()).toMatchObject({ code: 1, stderr: expect.stringContaining(`${dataDir}/certs`) });
});

test('an unreadable file that cannot be moved stops the rewind', async () => {
  const { dataDir, stateDir, save } = member();
  const path = `${dataDir}/notes`;
  writeFileSync(path, '', { mode: 0 });
  mkdirSync(`${stateDir}/unreadable-${statSync(path).ino}-notes`);
  expect(await save()).toMatchObject({ code: 1, stderr: expect.stringContaining(path) });
  expect(existsSync(path)).toBe(true);
});
