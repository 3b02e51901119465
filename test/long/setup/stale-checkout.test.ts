// Real git checkouts apply their cluster file to an imaginary node.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { CHECKOUT_ERRORS } from '../../../src/errors/features/team.ts';
import { readClusterFile } from '../../../src/setup/cluster-file/read-cluster-file.ts';
import { withAppliedFile } from '../../../src/setup/credentials/directory.ts';
import { recordFiles, recordId } from '../../../src/setup/installed/file-record.ts';
import { checkOrigin } from '../../../src/setup/reconcile/file-origin.ts';
import { PATHS } from '../../../src/setup/render/layout.ts';

const fileWith = (parameters) => `cluster: shop\nnodes: {n1: 10.0.0.1}\npostgresql: {parameters: {${parameters}}}\n`;
const FIRST = fileWith('work_mem: 4MB');
const THEIRS = fileWith('work_mem: 4MB, lock_timeout: 7s');
const OURS = fileWith('work_mem: 8MB');
const BOTH = fileWith('work_mem: 8MB, lock_timeout: 7s');
const REFUSED = { problem: { code: CHECKOUT_ERRORS.olderFile.code } };

let root;
let onNode;
/** The secrets directories, by checkout. */
let directories;

/** A minute passes before each commit and each apply. */
function later() {
  vi.setSystemTime(Date.now() + 60_000);
  return `${Math.floor(Date.now() / 1_000)} +0000`;
}

function sh(dir, script) {
  const identity = ['AUTHOR', 'COMMITTER'].flatMap((who) => [
    [`GIT_${who}_NAME`, 'Test'],
    [`GIT_${who}_EMAIL`, 'test@example.com'],
    [`GIT_${who}_DATE`, later()],
  ]);
  const env = { PATH: process.env.PATH, ...Object.fromEntries(identity) };
  execFileSync('bash', ['-ec', script], { cwd: join(root, dir), env, stdio: 'pipe' });
}

const clone = (name, flags = '') => sh('.', `git clone -q ${flags} file://$PWD/origin ${name}`);
const edit = (name, text) => writeFileSync(join(root, name, 'cluster.yml'), text);

function commit(name, text, { pushes = true } = {}) {
  edit(name, text);
  sh(name, `git add -A; git commit -qm change; ${pushes ? 'git push -q origin HEAD' : ''}`);
}

/** Returns the warnings. */
async function apply(name, options = {}) {
  later();
  vi.stubEnv('SUDO_USER', name);
  const file = join(root, name, 'cluster.yml');
  const spec = await readClusterFile(file);
  const { text } = spec;
  const stored = directories.get(name) ?? new Map();
  const files = new Map(Object.entries(onNode).map(([path, content]) => [path, { content }]));
  const hosts = [{ name: 'n1', facts: { files, manifest: { files: [...files.keys()] }, appliedAt: 'Monday' } }];
  const { record, warnings } = await checkOrigin({ file, ...options }, spec, hosts, stored);
  if (options.dryRun) return warnings.join();
  onNode = { [PATHS.clusterFile]: text, [PATHS.fileRecord]: recordFiles(record, text, hosts).get('n1') };
  directories.set(name, withAppliedFile(stored, text, record && recordId(record)));
  return warnings.join();
}

beforeEach(async () => {
  vi.useFakeTimers({ toFake: ['Date'] });
  root = mkdtempSync(join(tmpdir(), 'kornak-checkouts-'));
  onNode = {};
  directories = new Map();
  sh('.', 'git init -q --bare origin');
  clone('alice');
  commit('alice', FIRST);
  await apply('alice');
  clone('bob');
});

afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllEnvs();
  rmSync(root, { recursive: true });
});

describe('after a colleague has pushed and applied a change', () => {
  beforeEach(async () => {
    clone('old-job', '--depth 1');
    commit('alice', THEIRS);
    await apply('alice');
  });

  it('a stale checkout is refused, and told who applied what', async () => {
    const { problem } = await apply('bob').catch((error) => error);
    expect(problem.message).toMatch(/by alice@.* on Monday, which changed postgresql.parameters.lock_timeout;/);
    expect(problem.hint).toContain('git pull');
    expect(await apply('bob', { dryRun: true })).toContain('apply will refuse');
    commit('bob', OURS, { pushes: false });
    await expect(apply('bob')).rejects.toMatchObject(REFUSED);
    await expect(apply('old-job')).rejects.toMatchObject(REFUSED);
    expect(await apply('bob', { allowOlderFile: true })).toContain('has not seen');
  });

  it('a pull lets it apply, and go back on purpose', async () => {
    sh('bob', 'git pull -q');
    edit('bob', FIRST);
    expect(await apply('bob', { dryRun: true })).toContain('goes back to an earlier file');
    edit('bob', BOTH);
    expect(await apply('bob')).toBe('');
  });

  it.each([
    ['', BOTH, /^$/],
    ['', FIRST, /goes back/],
    ['--depth 1', THEIRS, /^$/],
    ['--depth 1', BOTH, /cannot tell/],
    ['--depth 1', FIRST, /cannot tell/],
    ['--depth 2', OURS, /^$/],
  ])('a fresh clone of the newest commit works: %j, %j', async (flags, text, warning) => {
    commit('alice', `${text}${text === THEIRS ? '# a comment' : ''}`);
    clone('job', flags);
    expect(await apply('job')).toMatch(warning);
  });

  it('a runner that keeps its secrets directory cannot repeat an old job', async () => {
    sh('alice', 'git checkout -q HEAD~');
    await expect(apply('alice')).rejects.toMatchObject(REFUSED);
  });

  it('a checkout that missed a revert is refused, although it once had that file', async () => {
    sh('bob', 'git pull -q');
    commit('bob', FIRST);
    await apply('bob');
    await expect(apply('alice')).rejects.toMatchObject(REFUSED);
    sh('alice', 'git pull -q');
    edit('alice', OURS);
    expect(await apply('alice')).toBe('');
  });
});

describe('after a colleague has applied a change without committing it', () => {
  beforeEach(async () => {
    edit('alice', THEIRS);
    await apply('alice');
  });

  it.each(['', '--depth 1'])('a fresh clone would undo it, and is refused: %j', async (flags) => {
    clone('job', flags);
    await expect(apply('job')).rejects.toMatchObject(REFUSED);
  });

  it('a clone works if the change was pushed together with another', async () => {
    commit('alice', BOTH);
    clone('job');
    expect(await apply('job')).toContain('cannot tell');
  });

  it('the colleague can take it back, without a warning', async () => {
    sh('alice', 'git checkout -q cluster.yml');
    expect(await apply('alice')).toBe('');
  });
});

it('shallow jobs work for two commits that were both pushed before the first was applied', async () => {
  for (const [name, text] of Object.entries({ one: THEIRS, two: OURS })) {
    commit('alice', text);
    clone(name, '--depth 1');
  }
  await apply('one');
  expect(await apply('two')).toContain('cannot tell');
});

it('a file with a byte order mark is found in the history', async () => {
  commit('alice', `\uFEFF${THEIRS}`);
  await apply('alice');
  sh('bob', 'git pull -q');
  commit('bob', `\uFEFF${BOTH}`);
  expect(await apply('bob')).toBe('');
});

describe('without git', () => {
  beforeEach(async () => {
    sh('.', 'rm -rf alice/.git bob/.git');
    directories.set('bob', directories.get('alice'));
    edit('alice', THEIRS);
    await apply('alice');
  });

  it('a copy of the directory is refused, with or without an edit', async () => {
    await expect(apply('bob')).rejects.toMatchObject(REFUSED);
    edit('bob', OURS);
    await expect(apply('bob')).rejects.toMatchObject(REFUSED);
  });

  it('a file alone is refused only if it was applied before', async () => {
    directories.delete('bob');
    await expect(apply('bob')).rejects.toMatchObject(REFUSED);
    edit('bob', OURS);
    expect(await apply('bob')).toContain('cannot tell');
  });

  it('hosts of an earlier release are protected too, and get no record until the file changes', async () => {
    delete onNode[PATHS.fileRecord];
    await expect(apply('bob')).rejects.toMatchObject(REFUSED);
    await apply('alice');
    expect(onNode[PATHS.fileRecord]).toBeUndefined();
  });

  it('an empty section counts as a change', async () => {
    edit('bob', THEIRS);
    await apply('bob');
    edit('alice', `${THEIRS}firewall: {}\n`);
    await apply('alice');
    await expect(apply('bob')).rejects.toMatchObject(REFUSED);
  });
});
