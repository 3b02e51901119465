import { linkSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { UpgradingMember } from '../../../src/features/upgrade/journal.ts';
import { seal, unseal } from '../../../src/features/upgrade/transfer/channel.ts';
import { linkEarly, targetOf } from '../../../src/features/upgrade/transfer/links.ts';
import { CHUNK_BYTES, chunksOf, type Manifest, MANIFEST } from '../../../src/features/upgrade/transfer/manifest.ts';
import { receive } from '../../../src/features/upgrade/transfer/receiver.ts';
import { Sender } from '../../../src/features/upgrade/transfer/sender.ts';
import { PART_NAME } from '../../../src/features/upgrade/protocol.ts';
import { realClock } from '../../support/real-clock.ts';

const EMPTY: Manifest = { version: 2, directories: [], relations: [], files: [] };

/** Each file contains its own path. `PATH=X` is a hard link to X in the directory `old`. */
function create(root: string, name: string, entries: readonly string[]): string {
  for (const dir of ['pg_tblspc', 'pg_wal']) mkdirSync(join(root, name, dir), { recursive: true });
  for (const [path = '', source] of entries.map((entry) => entry.split('='))) {
    mkdirSync(dirname(join(root, name, path)), { recursive: true });
    if (source === undefined) writeFileSync(join(root, name, path), `${name}/${path}`);
    else linkSync(join(root, 'old', source), join(root, name, path));
  }
  return join(root, name);
}

function contentsOf(dir: string): Record<string, string> {
  const files = readdirSync(dir, { recursive: true, encoding: 'utf8' }).filter((path) =>
    statSync(join(dir, path)).isFile(),
  );
  return Object.fromEntries(files.map((path) => [path, readFileSync(join(dir, path), 'utf8')]));
}

describe.each([{ isEarly: true }, { isEarly: false }])('a transfer with %j', ({ isEarly }) => {
  async function transfer(old: readonly string[], next: readonly string[], own: readonly string[]) {
    const root = mkdtempSync(join(tmpdir(), 'kornak-transfer-'));
    onTestFinished(() => rmSync(root, { recursive: true }));
    const key = Buffer.alloc(32, 1);
    const sender = new Sender(key);
    await sender.offer({ dir: create(root, 'old', old), major: 15 }, { dir: create(root, 'new', next), major: 18 }, [
      'feed',
    ]);
    const local = {
      dataDir: create(root, 'own', own),
      member: {},
      context: { clock: realClock },
      signal: new AbortController().signal,
    } as UpgradingMember;
    const before = contentsOf(local.dataDir);
    const target = await targetOf(local, 18);
    const early = isEarly ? await linkEarly(local, 18) : undefined;
    const fetch = async (name: string): Promise<Buffer> => {
      expect(name).toMatch(PART_NAME);
      return unseal(key, name, await sender.part(name));
    };
    await receive(local, 18, fetch, early);
    expect(contentsOf(local.dataDir)).toEqual(before);
    return contentsOf(target.newDir);
  }

  test("links the replica's own forks, and leaves out unlogged data, orphans and the primary's own files", async () => {
    const old = ['base/5/20000', 'base/5/20000_vm', 'base/5/30000'];
    const sent = ['base/5/30000_init', 'base/5/1259', 'base/5/40000', 'PG_VERSION', 'pg_replslot/feed/state'];
    const kept = ['base/5/20000', 'base/5/20000.1', 'base/5/20000_fsm'];
    const next = [...old.map((path) => `${path}=${path}`), ...sent, 'server.key', 'pg_replslot/feed2/state'];
    const own = [...kept, 'base/5/30000_init', 'base/5/1259', 'base/5/40000', 'base/5/50000.1', 'base/9/2613'];
    expect(await transfer(old, next, own)).toEqual(
      Object.fromEntries([...kept.map((path) => [path, `own/${path}`]), ...sent.map((path) => [path, `new/${path}`])]),
    );
  });

  test('follows relations and databases whose numbers change', async () => {
    const old = ['base/5/20000', 'base/5/20001', 'base/6/20000'];
    const next = ['base/5/20001=base/5/20000', 'base/5/20000=base/5/20001', 'base/7/20000=base/6/20000'];
    expect(await transfer(old, next, old)).toEqual({
      'base/5/20001': 'own/base/5/20000',
      'base/5/20000': 'own/base/5/20001',
      'base/7/20000': 'own/base/6/20000',
    });
  });

  test("fails if the replica lacks a relation's first file", async () => {
    await expect(transfer(['base/5/20000'], ['base/5/20000=base/5/20000'], ['base/5/20000_vm'])).rejects.toMatchObject({
      problem: { code: 'KN0286' },
    });
  });
});

test.each(['/etc/x', '../x', 'base/../../x', 'base//x', ''])('a manifest with the path "%s" is refused', (path) => {
  const changes = [
    { directories: [path] },
    { files: [[path, 1]] },
    { relations: [{ from: path, to: 'base/1', old: [], new: [] }] },
    { relations: [{ from: 'base/1', to: path, old: [], new: [] }] },
  ];
  expect(changes.filter((change) => MANIFEST.safeParse({ ...EMPTY, ...change }).success)).toEqual([]);
});

test('chunks cover empty files and large ones', () => {
  expect(
    chunksOf({
      ...EMPTY,
      files: [
        ['a', 0],
        ['b', CHUNK_BYTES + 1],
      ],
    }),
  ).toEqual([
    [
      { path: 'a', offset: 0, bytes: 0 },
      { path: 'b', offset: 0, bytes: CHUNK_BYTES },
    ],
    [{ path: 'b', offset: CHUNK_BYTES, bytes: 1 }],
  ]);
});

test('a part opens only complete, with its key and under its name', async () => {
  const key = Buffer.alloc(32, 1);
  const sealed = await seal(key, '0', Buffer.from('catalog'));
  expect(String(await unseal(key, '0', sealed))).toBe('catalog');
  for (const [other, name, text] of [
    [Buffer.alloc(32), '0', sealed],
    [key, '1', sealed],
    [key, '0', sealed.slice(0, -4)],
  ] as const)
    await expect(unseal(other, name, text)).rejects.toMatchObject({ problem: { code: 'KN0286' } });
});
