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

/** Hosts keep the copy of the key that their cluster file has, so extending it later does not reach them. */
function warnAboutExpiry(listing) {
  for (const [record, , , , id, , expires, , , , , uses] of listing.split('\n').map((line) => line.split(':'))) {
    const isNeeded = record === 'sec' || (record === 'ssb' && uses.includes('s'));
    if (!isNeeded || expires * 1000 < Date.now()) continue;
    const day = new Date(expires * 1000).toISOString().slice(0, 10);
    console.error(
      `Warning: the key ${id} expires on ${day}, and hosts then get no more updates. Prefer one that never expires.`,
    );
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
  warnAboutExpiry(listing);
  return {
    fingerprint,
    publicKey: gpg(['--export-options', 'export-minimal', '--export', fingerprint]),
    clearSigned: sign('--clearsign'),
    detachedSignature,
  };
}
