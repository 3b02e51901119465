import { createHash, createHmac, pbkdf2Sync } from 'node:crypto';
import sasl from 'pg/lib/crypto/sasl.js';
import { expect, onTestFinished, test, vi } from 'vitest';
import { speedUpScram } from '../../../src/postgres/sql/scram.ts';

/** The client's proof, and the signature that it expects from the server. */
async function login(password: string, salt: string, iterations: number): Promise<readonly string[]> {
  const session = { ...sasl.startSession(['SCRAM-SHA-256']), clientNonce: 'abc' };
  await sasl.continueSession(session, password, `r=abcdef,s=${btoa(salt)},i=${iterations}`);
  return [session.response, session.serverSignature];
}

const hmac = (key: Buffer, text: string): Buffer => createHmac('sha256', key).update(text).digest();

/** The same by RFC 5802, section 3. */
function expectedFor(password: string, salt: string, iterations: number): readonly string[] {
  const salted = pbkdf2Sync(password, salt, iterations, 32, 'sha256');
  const message = `n=*,r=abc,r=abcdef,s=${btoa(salt)},i=${iterations},c=biws,r=abcdef`;
  const clientKey = hmac(salted, 'Client Key');
  const signature = hmac(createHash('sha256').update(clientKey).digest(), message);
  const proof = Buffer.from(clientKey.map((byte, at) => byte ^ signature[at]));
  return [
    `c=biws,r=abcdef,p=${proof.toString('base64')}`,
    hmac(hmac(salted, 'Server Key'), message).toString('base64'),
  ];
}

const LOGINS = [
  ['secret', 'salt', 4096],
  ['sécret', 'salt', 4096],
  ['secret', 'other salt', 4096],
  ['secret', 'salt', 4097],
] as const;

test('logins are correct, and the key of each is derived only once', async () => {
  const all = () => Promise.all(LOGINS.map((each) => login(...each)));
  const expected = LOGINS.map((each) => expectedFor(...each));
  speedUpScram();
  // The cache may be nearly full, and is then emptied during the first round.
  for (let round = 0; round < 2; round += 1) expect(await all()).toEqual(expected);
  const importKey = vi.spyOn(crypto.subtle, 'importKey');
  onTestFinished(() => importKey.mockRestore());
  expect(await all()).toEqual(expected);
  expect(importKey).not.toHaveBeenCalled();
});
