// An agent that finds what a power cut has left of its first copy.
import { execFileSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { AS_POSTGRES } from '../../../src/local/process/postgres-account.ts';
import { prepareCluster } from '../../support/kornak-cluster.ts';
import { runKornak } from '../../support/run-kornak.ts';

test('it copies again if it has its marker, and keeps the files that are not its own', async () => {
  const cluster = await prepareCluster({ members: ['a', 'b'] });
  onTestFinished(() => cluster.stop());
  const a = cluster.member('a');
  const b = cluster.member('b');
  const shell = (script: string) => {
    const [program, ...args] = [...AS_POSTGRES, 'sh', '-ec', `umask 077; ${script}`, b.dataDir];
    execFileSync(program, args, { cwd: '/' });
  };
  a.start();
  await cluster.primary();
  // The file system had not stored the contents of PG_VERSION yet.
  shell('mkdir -p "$0/pg_wal" "$0.kornak"; touch "$0/PG_VERSION" "$0/letter.txt"');
  const validate = () => runKornak(['--validate-config', '-i', b.file]);
  expect(await validate()).toMatchObject({ code: 1, stderr: expect.stringContaining('KN3302') });

  shell('echo clone > "$0.kornak/unfinished"');
  expect(await validate()).toMatchObject({ code: 0 });

  shell('echo path-v1 /former > "$0.kornak/unfinished-path"; echo 15 > "$0/PG_VERSION"');
  expect(await validate()).toMatchObject({ code: 1, stderr: expect.stringMatching(/\/former.*KN3302/) });
  shell('echo path-v1 "$(realpath "$0")" > "$0.kornak/unfinished-path"; : > "$0/PG_VERSION"');
  b.start();
  await cluster.streaming();
  const home = dirname(b.dataDir);
  const kept = readdirSync(home).filter((name) => name.includes('.unknown-files-'));
  expect(kept.flatMap((name) => readdirSync(join(home, name)))).toEqual(['letter.txt']);
});
