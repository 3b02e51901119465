import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { PACKAGE_ROOT } from '../../src/local/paths.ts';

/** zod is part of the bundle, so only its global variable shows that it has run. */
function run(...args: string[]) {
  const probe = `data:text/javascript,process.on('exit', () => console.error('zod:' + ('__zod_globalConfig' in globalThis)))`;
  const command = ['--import', probe, join(PACKAGE_ROOT, 'bin/kornakctl'), ...args];
  const { status, stderr } = spawnSync(process.execPath, command, { env: {}, encoding: 'utf8' });
  return { status, loadsZod: stderr.includes('zod:true') };
}

test('kornakctl declares its commands without loading zod, which would slow down every command', () => {
  expect(run('--help')).toEqual({ status: 0, loadsZod: false });
  expect(run('setup', 'plan', 'missing.yml').loadsZod).toBe(true);
});

test('a command for a node loads neither the SQL driver nor the libraries for certificates', () => {
  const dir = mkdtempSync(join(tmpdir(), 'kornak-start-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  writeFileSync(join(dir, 'cluster.yml'), 'cluster: shop\nnodes: { pg1: 192.0.2.1 }\n');
  writeFileSync(join(dir, 'probe.cjs'), "process.on('exit', () => console.log(Object.keys(require.cache).join()))");
  // This PATH has no ssh, so no host is contacted.
  const command = ['-r', './probe.cjs', join(PACKAGE_ROOT, 'bin/kornakctl'), '-c', 'cluster.yml', 'list'];
  const { stdout, stderr } = spawnSync(process.execPath, command, { cwd: dir, env: { PATH: dir }, encoding: 'utf8' });
  expect(stderr).toContain('KN2030');
  expect(stdout).toContain('run-built.cjs');
  expect(stdout).not.toMatch(/node_modules\/(pg|@peculiar|reflect-metadata)\//);
});

/** The text of a bundle and of all the chunks that it can load. */
function loadedBy(name: string): string {
  const texts = new Map([[name, '']]);
  for (const [file] of texts) {
    const text = readFileSync(join(PACKAGE_ROOT, 'dist/bundle', file), 'utf8');
    texts.set(file, text);
    for (const [, chunk = ''] of text.matchAll(/(?:from |import |import\()"\.\/([\w-]+\.js)"/g))
      if (!texts.has(chunk)) texts.set(chunk, '');
  }
  return [...texts.values()].join('\n');
}

test("the agent and kornakctl list do not load the schemas of the agent's routes", () => {
  const has = (name: string, module: string) => loadedBy(name).includes(`// dist/api/${module}.js`);
  expect([has('agent.js', 'contract'), has('cli.cjs', 'agent-api')]).toEqual([true, true]);
  expect([has('agent.js', 'agent-api'), has('list.cjs', 'agent-api')]).toEqual([false, false]);
});

test.each([
  [['help'], 0],
  [['help', 'list'], 0],
  [[], 2],
  [['setup'], 2],
])('kornakctl %j prints the help, and exits with %i', (args, code) => {
  expect(run(...args).status).toBe(code);
});
