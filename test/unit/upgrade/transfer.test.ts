import { expect, test } from 'vitest';
import { seal, unseal } from '../../../src/features/upgrade/transfer/channel.ts';
import {
  CHUNK_BYTES,
  chunksOf,
  type Listing,
  type Manifest,
  MANIFEST,
  manifestOf,
} from '../../../src/features/upgrade/transfer/manifest.ts';

const EMPTY: Manifest = { version: 1, directories: [], relations: [], files: [] };

/** `PATH=X` is a hard link to the file X. */
function listing(...entries: readonly string[]): Listing {
  const files = entries
    .map((entry) => entry.split('='))
    .map(([path = '', identity = path]) => ({ path, identity, bytes: 1 }));
  return { directories: [], files };
}

test("the manifest links relations, sends catalogs, and leaves out unlogged data and the primary's own files", () => {
  const old = listing('base/1/20=t', 'base/1/20.1=u', 'base/1/20_vm=v', 'base/1/30=w');
  const linked = ['base/5/21=t', 'base/5/21.1=u', 'base/5/21_vm=v', 'base/5/31=w'];
  const sent = ['base/5/31_init', 'base/5/1259', 'global/pg_control', 'PG_VERSION'];
  const { relations, files } = manifestOf(old, listing(...linked, ...sent, 'server.key', 'pg_replslot/b/state'));
  expect(relations).toEqual([['base/1/20', 'base/5/21']]);
  expect(files.map(([path]) => path)).toEqual(sent);
});

test('the manifest has the slots that replicas keep a copy of', () => {
  const next = {
    ...listing('pg_replslot/feed/state', 'pg_replslot/feed2/state'),
    directories: ['pg_replslot', 'pg_replslot/feed', 'pg_replslot/feed2'],
  };
  expect(manifestOf(listing(), next, ['feed'])).toMatchObject({
    directories: ['pg_replslot', 'pg_replslot/feed'],
    files: [['pg_replslot/feed/state', 1]],
  });
});

test.each(['/etc/x', '../x', 'base/../../x', 'base//x', ''])('a manifest with the path "%s" is refused', (path) => {
  const changes = [
    { directories: [path] },
    { files: [[path, 1]] },
    { relations: [[path, 'base/1/2']] },
    { relations: [['base/1/2', path]] },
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
