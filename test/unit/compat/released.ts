import { readFileSync } from 'node:fs';

/** Its documented interfaces keep working, and its agents run beside this one. */
export const PREVIOUS_RELEASE = '0.13.0';

/** A recording of a release. The README beside the files says how each was made. */
export function released(
  name: 'api' | 'settings' | 'commands' | 'etcd' | 'files' | 'surface' | 'tasks' | 'reference' | 'stored' | 'installed',
  version: string = PREVIOUS_RELEASE,
): unknown {
  return JSON.parse(readFileSync(new URL(`../../fixtures/release-${version}/${name}.json`, import.meta.url), 'utf8'));
}
