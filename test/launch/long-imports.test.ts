// Tests are not type-checked, and vitest reports a missing export only when it is used, which can be hours into the long tier.
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'esbuild';
import { expect, test } from 'vitest';

const resolveDir = join(import.meta.dirname, '../long');

const link = (contents) =>
  build({
    stdin: { contents, resolveDir },
    bundle: true,
    packages: 'external',
    platform: 'node',
    format: 'esm',
    write: false,
    logLevel: 'silent',
  });

test('the long tests import only files and names that exist', async () => {
  const files = readdirSync(resolveDir, { recursive: true, encoding: 'utf8' }).filter((file) =>
    file.endsWith('.test.ts'),
  );
  expect(files).not.toEqual([]);
  await expect(link(files.map((file) => `import './${file}';`).join('\n'))).resolves.toMatchObject({ errors: [] });
});
