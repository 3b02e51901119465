import { randomBytes, scrypt, timingSafeEqual } from 'node:crypto';
import type { PasswordHash } from '../../../config/values/password-hash.ts';

/** 32 MiB for each check. This is one of the equivalent scrypt settings that OWASP recommends. */
const COST = { logCost: 15, blockSize: 8, parallelism: 3 } as const;
const SALT_BYTES = 16;
const KEY_BYTES = 32;
const MEMORY_BYTES_MAX = 300 * 1024 * 1024;

/** Checked for an unknown user, so that the response time does not reveal which users exist. */
export const DECOY_HASH: PasswordHash = { ...COST, salt: randomBytes(SALT_BYTES), key: randomBytes(KEY_BYTES) };

export async function newPasswordHash(password: string): Promise<PasswordHash> {
  const salted = { ...COST, salt: randomBytes(SALT_BYTES) };
  return { ...salted, key: await derive(password, salted) };
}

export async function isPassword(password: string, hash: PasswordHash): Promise<boolean> {
  return timingSafeEqual(await derive(password, hash), hash.key);
}

function derive(
  password: string,
  { logCost, blockSize, parallelism, salt }: Omit<PasswordHash, 'key'>,
): Promise<Buffer> {
  const options = { N: 2 ** logCost, r: blockSize, p: parallelism, maxmem: MEMORY_BYTES_MAX };
  return new Promise((resolve, reject) => {
    // Keyboards encode accented letters in different ways.
    scrypt(password.normalize('NFC'), salt, KEY_BYTES, options, (error, key) => (error ? reject(error) : resolve(key)));
  });
}
