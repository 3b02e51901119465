// Signs the files of a release with a key from the releaser's GnuPG keyring, which GNUPGHOME may name.
import { execFileSync } from 'node:child_process';

/** Leaves time to type a passphrase, or to touch a hardware key. */
const GPG_MS = 300_000;

function gpg(args, input) {
  try {
    return execFileSync('gpg', ['--batch', '--armor', ...args], {
      input,
      encoding: 'utf8',
      stdio: 'pipe',
      timeout: GPG_MS,
    });
  } catch (cause) {
    const why = cause.code === 'ENOENT' ? 'gpg is not on PATH; install gnupg' : cause.stderr?.trim() || cause.message;
    throw new Error(`cannot sign the release: ${why}`, { cause });
  }
}

/** `key` is a fingerprint or a user id. Throws unless it names exactly one key, which can sign. */
export function signerFor(key) {
  const listing = gpg(['--with-colons', '--list-secret-keys', '--', key]);
  const fingerprints = [...listing.matchAll(/^sec:.*\n(?:rvk:.*\n)*fpr:+(\w+):/gm)].map((match) => match[1]);
  if (fingerprints.length !== 1)
    throw new Error(`"${key}" matches ${fingerprints.length} secret keys; name one by its fingerprint`);
  const [fingerprint] = fingerprints;
  const sign = (mode) => (text) => gpg(['--local-user', key, '--digest-algo', 'SHA512', mode], text);
  const detachedSignature = sign('--detach-sign');
  // An expired or locked key should fail before the build.
  detachedSignature('');
  return {
    fingerprint,
    publicKey: gpg(['--export-options', 'export-minimal', '--export', fingerprint]),
    clearSigned: sign('--clearsign'),
    detachedSignature,
  };
}
