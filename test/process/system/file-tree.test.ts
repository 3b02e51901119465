import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'esbuild';
import { expect, test } from 'vitest';
import { runChecked } from '../../../src/local/process/run.ts';
import { scratchDirectory } from '../../support/restores.ts';

test('60,000 files are walked and removed within a heap of 16 MB', async () => {
  const dir = scratchDirectory('tree');
  const tree = join(dir, 'tree');
  await runChecked(['sh', '-c', 'cd "$0" && seq 60000 | xargs touch', tree]);
  const contents = `import { removeTree, walkTree } from '../../../src/system/file-tree.ts';
    let count = 0;
    for await (const _ of walkTree(process.argv[2])) count += 1;
    await removeTree(process.argv[2]);
    process.stdout.write(String(count));`;
  const outfile = join(dir, 'program.mjs');
  const stdin = { contents, resolveDir: import.meta.dirname };
  await build({ stdin, outfile, bundle: true, platform: 'node', format: 'esm' });

  expect(await runChecked([process.execPath, '--max-old-space-size=16', outfile, tree])).toBe('60000');
  expect(existsSync(tree)).toBe(false);
});
