// The samples of what each release stored, and places where the current code can read them.
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import type { FeatureKeys } from '../../../src/features/feature.ts';
import { released } from './released.ts';

type Texts<Name extends string = string> = Readonly<Record<Name, string>>;

/** The README beside each `stored.json` describes its entries. */
interface Samples {
  '0.4.0': Texts<'term' | 'last' | 'probeHistory' | 'annotation'> &
    Record<'members' | 'memberFiles' | 'hostFiles', Texts>;
  '0.5.0': Texts<'slots' | 'member' | 'restore' | 'upgradeManifest'> & {
    files: Texts<`${'crashes' | 'volumes' | 'archive-index' | 'recovery' | 'endpoints'}.json`>;
  };
  '0.6.0': Texts<'slots' | 'member' | 'failover' | 'checksums'> & {
    files: Texts<`${'collations' | 'data-volume'}.json`>;
    secrets: Texts<`secrets-${'history' | 'replacement'}.json`>;
  };
  '0.7.0': Texts<'member'> & {
    keys: Texts & Texts<'config' | 'members/pg1'>;
    files: Texts<`${'collations' | 'crashes' | 'damaged-pages' | 'journal'}.json` | 'updating'>;
    team: Texts<'key' | 'applied'> & { files: Texts<'cluster.yml' | 'shop.secrets.age'>; checksums: Texts };
  };
  '0.8.0': Texts<'member' | 'last' | 'slots' | 'import' | 'alertNames' | 'spec' | 'recordId' | 'load'> & {
    breaker: Texts;
    backup: Texts<'state' | 'archive'>;
    files: Texts<`${'applied-by' | 'ledger' | 'window' | 'window-state'}.json` | 'cluster.yml'>;
  };
  '0.9.0': Texts<'member' | 'last' | 'backup' | 'usual' | 'pages' | 'alertNames' | 'spec' | 'load'> & {
    marks: Texts;
    operations: Texts;
    roleComments: readonly string[];
    files: Texts<`${'archive-backlog' | 'manifest' | 'window'}.json` | 'cluster.yml'>;
  };
  '0.10.0': Texts<'member' | 'usual' | 'foreign' | 'refusals' | 'import' | 'stagingMark' | 'alertNames' | 'load'> & {
    files: Texts<'lost-files.json'>;
  };
  '0.11.0': Texts<'member' | 'usual' | 'alertNames'> & Record<'files' | 'lostFiles', Texts>;
  '0.12.0': Texts<'member' | 'alertNames'> & { files: Texts };
  '0.13.0': Texts<'member' | 'alone' | 'alertNames'> & Record<'files' | 'secrets', Texts>;
}

export function storedBy<Version extends keyof Samples>(version: Version): Samples[Version] {
  return released('stored', version) as Samples[Version];
}

/** The directory is deleted after the test. */
export async function directoryWith(files: Readonly<Record<string, string>>): Promise<string> {
  const dir = await mkdtemp(join(tmpdir(), 'kornak-compat-'));
  onTestFinished(() => rm(dir, { recursive: true }));
  for (const [name, text] of Object.entries(files)) await writeFile(join(dir, name), text);
  return dir;
}

export function keysOf(texts: Record<string, string>): FeatureKeys {
  const all = new Map(Object.entries(texts).map(([key, text]) => [key, { key, value: JSON.parse(text) as unknown }]));
  return {
    get: (key: string) => all.get(key),
    list: (prefix: string) => [...all.values()].filter(({ key }) => key.startsWith(prefix)),
    update: (key: string, change: (value: unknown) => unknown) =>
      Promise.resolve(all.set(key, { key, value: change(all.get(key)?.value) })),
  } as unknown as FeatureKeys;
}
