// Puts a release's recorded keys and files where the current code can read them.
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import type { FeatureKeys } from '../../../src/features/feature.ts';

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
