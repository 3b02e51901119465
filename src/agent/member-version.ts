import { readFileSync } from 'node:fs';

/**
 * The Patroni version that the member key and the REST API report and are compatible with. Other members and tools assume the
 * old key layout for any version below 4.0.
 */
export const contractVersion = '5.0.0';

export function ownVersion(): string {
  const manifest: unknown = JSON.parse(readFileSync(new URL('../../package.json', import.meta.url), 'utf8'));
  const version =
    typeof manifest === 'object' && manifest !== null && 'version' in manifest ? manifest.version : undefined;
  return String(version);
}
