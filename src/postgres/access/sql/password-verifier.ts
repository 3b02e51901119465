// SCRAM-SHA-256 verifiers (RFC 5802), in the form that PostgreSQL stores. With them the server never sees a password.
import { createHash, createHmac, pbkdf2Sync, randomBytes } from 'node:crypto';
import { ADMIN_ERRORS } from '../../../errors/features/admin.ts';
import { Refusal } from '../../../system/refusal.ts';

/** The public part of a verifier. The server sends it to every client that tries to log in. */
export interface ScramSalt {
  readonly iterations: number;
  /** In base64. */
  readonly salt: string;
}

const ITERATIONS = 4096;
const PASSWORD_BYTES_MAX = 1000;
const VERIFIER = /^SCRAM-SHA-256\$(\d{1,7}):([\w+/=]+)\$[\w+/=]{44}:[\w+/=]{44}$/;
/** SASLprep removes or replaces these characters. */
const MAPPED = /[\u00ad\u1680\u1806\u200b\u2060\ufeff]|\u034f|\u200c|\u200d|[\u180b-\u180d]|[\ufe00-\ufe0f]/u;

/** 192 random bits, in characters that need no quoting in URLs, shells or YAML. */
export function generatePassword(): string {
  return `k${randomBytes(24).toString('base64url')}`;
}

/** Throws Refusal if some clients could not log in with the password. */
export function checkPassword(password: string): void {
  const reason = passwordDefect(password);
  if (reason !== undefined) throw new Refusal(ADMIN_ERRORS.invalidPassword({ reason }));
}

function passwordDefect(password: string): string | undefined {
  if (password === '') return 'it is empty';
  if (/\p{Cc}/u.test(password)) return 'it contains a line break or another control character';
  if (/[\ufffd\p{Cs}]/u.test(password)) return 'it is not valid UTF-8';
  if (Buffer.byteLength(password) > PASSWORD_BYTES_MAX) return `it is longer than ${PASSWORD_BYTES_MAX} bytes`;
  // Drivers disagree on whether and how to normalize a password.
  if (password.normalize('NFKC') !== password || MAPPED.test(password))
    return 'it contains a character that Unicode normalization changes, such as № or a no-break space';
  return undefined;
}

/** Pass the salt of the stored verifier to get the same text for the same password. Throws like `checkPassword`. */
export function scramVerifier(password: string, stored?: ScramSalt): string {
  checkPassword(password);
  const { iterations, salt } = stored ?? { iterations: ITERATIONS, salt: randomBytes(16).toString('base64') };
  const salted = pbkdf2Sync(password, Buffer.from(salt, 'base64'), iterations, 32, 'sha256');
  const hmac = (text: string): Buffer => createHmac('sha256', salted).update(text).digest();
  const storedKey = createHash('sha256').update(hmac('Client Key')).digest('base64');
  return `SCRAM-SHA-256$${iterations}:${salt}$${storedKey}:${hmac('Server Key').toString('base64')}`;
}

/** Undefined unless the text is a SCRAM verifier. */
export function saltOf(verifier: string | undefined): ScramSalt | undefined {
  const [, iterations, salt] = VERIFIER.exec(verifier ?? '') ?? [];
  return salt === undefined ? undefined : { iterations: Number(iterations), salt };
}

export function isVerifierOf(verifier: string | undefined, password: string): boolean {
  const salt = saltOf(verifier);
  return salt !== undefined && scramVerifier(password, salt) === verifier;
}
