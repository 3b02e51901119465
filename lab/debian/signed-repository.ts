// The apt repository of a release, signed with a throwaway key.
import { mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { PACKAGE_ROOT } from '../../src/local/paths.ts';
import { runChecked } from '../../src/local/process/run.ts';

const PUBLISH = `const [scripts, key, dir, ...packages] = process.argv.slice(1);
const { signerFor } = await import(scripts + '/signing.mjs');
const { writeAptRepository } = await import(scripts + '/apt-repository.mjs');
writeAptRepository(dir, packages, signerFor(key));`;

export interface ReleaseKey {
  /** For --sign-key. */
  readonly name: string;
  readonly env: { readonly GNUPGHOME: string };
  /** Writes or replaces the repository in `dir`, with the public key in kornak.asc. */
  publish(dir: string, packages: readonly string[]): Promise<void>;
  remove(): Promise<void>;
}

export async function createReleaseKey(): Promise<ReleaseKey> {
  const name = 'release@kornak.invalid';
  // The agent's socket needs a short path.
  const env = { GNUPGHOME: await mkdtemp('/tmp/kornak-key-') };
  const withKey = (...command: readonly string[]) => runChecked(['env', `GNUPGHOME=${env.GNUPGHOME}`, ...command]);
  await withKey('gpg', '--batch', '--passphrase', '', '--quick-generate-key', name, 'ed25519', 'sign', 'never');
  return {
    name,
    env,
    async publish(dir, packages) {
      const scripts = join(PACKAGE_ROOT, 'scripts/package');
      await withKey(process.execPath, '--input-type=module', '-e', PUBLISH, scripts, name, dir, ...packages);
    },
    async remove() {
      await withKey('gpgconf', '--kill', 'gpg-agent');
      await rm(env.GNUPGHOME, { recursive: true, force: true });
    },
  };
}
