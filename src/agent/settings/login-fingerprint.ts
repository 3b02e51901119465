// Computes the fingerprint by which members learn that they send the same REST login.
import { scrypt } from 'node:crypto';
import type { LocalConfig } from '../../config/local-config.ts';
import { reliesOnDerivedLogin } from '../../config/sections/restapi.ts';
import { FINGERPRINT_PREFIX } from '../../core/model/login-fingerprint.ts';
import type { LiveConfig } from './live-config.ts';

/** Whoever reads etcd can test guesses of the passwords against it, so each guess takes 32 MiB and far longer than one against SCRAM. */
const COST = { N: 2 ** 15, r: 8, p: 1, maxmem: 2 ** 26 };
/** Too short to confirm a guess: one wrong guess in 65,536 matches too. */
const BYTES = 2;

/** It is computed outside the HA loop's thread. Without memory for that, the member announces none. */
export async function updateFingerprint(live: Pick<LiveConfig, 'now' | 'loginFingerprint'>): Promise<void> {
  const config = live.now;
  const fingerprint = await loginFingerprint(config).catch(() => undefined);
  // A reload may have overtaken the start.
  const isCurrent = config.ctl.authentication?.password.reveal() === live.now.ctl.authentication?.password.reveal();
  if (isCurrent) live.loginFingerprint = fingerprint;
}

async function loginFingerprint({ scope, restapi, ctl }: LocalConfig): Promise<string | undefined> {
  const sent = ctl.authentication;
  if (!reliesOnDerivedLogin(restapi) || sent === undefined || !restapi.defaultLogins.includes(sent)) return undefined;
  const key = await new Promise<Buffer>((resolve, reject) => {
    const login = `${sent.username}:${sent.password.reveal()}`;
    scrypt(login, `kornak fingerprint ${scope}`, BYTES, COST, (error, made) => (error ? reject(error) : resolve(made)));
  });
  return FINGERPRINT_PREFIX + key.toString('hex');
}
