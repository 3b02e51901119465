import { readFileSync } from 'node:fs';

/** The fixtures of these releases hold what each added to the one before. Those of 0.12.0 are complete. */
export const LATER_RELEASES = [
  '0.2.0',
  '0.3.0',
  '0.4.0',
  '0.5.0',
  '0.6.0',
  '0.7.0',
  '0.8.0',
  '0.9.0',
  '0.10.0',
  '0.11.0',
  '0.12.0',
] as const;

/** A recording of a release. The README beside the files says how each was made. */
export function released(
  name: 'api' | 'settings' | 'commands' | 'etcd' | 'files' | 'surface' | 'tasks' | 'reference' | 'stored',
  version: '0.1.0' | (typeof LATER_RELEASES)[number] = '0.1.0',
): unknown {
  return JSON.parse(readFileSync(new URL(`../../fixtures/release-${version}/${name}.json`, import.meta.url), 'utf8'));
}
