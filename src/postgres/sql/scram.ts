// The health probe logs in every two seconds. For each SCRAM login, pg derives the key from the password again, and makes six trips to
// the thread pool through Web Crypto. This replaces those functions of pg with equivalent, cheaper ones.
import { createHash, createHmac } from 'node:crypto';
import driverCrypto from 'pg/lib/crypto/utils.js';

/** More than the logins that one process uses. */
const KEYS_MAX = 8;

const { deriveKey } = driverCrypto;
const keys = new Map<string, ArrayBuffer>();

/** RFC 5802 allows a client to keep the key for as long as the server sends the same salt and iteration count. */
async function cachedKey(password: string, salt: Buffer, iterations: number): Promise<ArrayBuffer> {
  const id = `${iterations} ${salt.toString('base64')} ${password}`;
  const known = keys.get(id);
  if (known !== undefined) return known;
  const key = await deriveKey(password, salt, iterations);
  if (keys.size >= KEYS_MAX) keys.clear();
  keys.set(id, key);
  return key;
}

/** Applies to every connection of this process. */
export function speedUpScram(): void {
  driverCrypto.deriveKey = cachedKey;
  driverCrypto.sha256 = (data) => Promise.resolve(createHash('sha256').update(data).digest());
  driverCrypto.hmacSha256 = (key, message) =>
    Promise.resolve(createHmac('sha256', new Uint8Array(key)).update(message).digest());
}
