import { readFileSync } from 'node:fs';

/** A recording of release 0.1.0. The README beside the files says how each was made. */
export function released(name: 'api' | 'settings' | 'commands' | 'etcd' | 'files'): unknown {
  return JSON.parse(readFileSync(new URL(`../../fixtures/release-0.1.0/${name}.json`, import.meta.url), 'utf8'));
}
