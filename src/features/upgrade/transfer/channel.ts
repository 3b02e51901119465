// Keeps the transfer private, whether or not the REST API uses TLS: the catalogs contain password hashes. The key of a run reaches
// the replicas through replication, as a large object that only a superuser can read.
import { createCipheriv, createDecipheriv, randomBytes } from 'node:crypto';
import { promisify } from 'node:util';
import { deflateRaw, inflateRaw } from 'node:zlib';
import { UPGRADE_ERRORS } from '../../../errors/features/upgrade.ts';
import { poll } from '../../../system/deadline.ts';
import { Refusal } from '../../../system/refusal.ts';
import { deadlineFor, type Instance } from '../../copies/instance.ts';

const CIPHER = 'aes-256-gcm';
const NONCE_BYTES = 12;
const TAG_BYTES = 16;
const KEY_MS = 30_000;
const POLL_MS = 50;
/** The server makes the key, so that it is in no statement that could be logged. */
const CREATE_KEY = `SELECT lo_from_bytea(0, sha256(uuid_send(gen_random_uuid()) || uuid_send(gen_random_uuid()) || uuid_send(gen_random_uuid()))) AS oid`;

/** On the primary. The large object exists while `share` runs. */
export async function withNewKey(local: Instance, share: (key: Buffer, oid: number) => Promise<void>): Promise<void> {
  const { member } = local;
  const [row] = await member.sql({ timeoutMs: KEY_MS }, (query) => query(CREATE_KEY));
  const oid = Number(row?.['oid']);
  try {
    await share(await readKey(local, oid), oid);
  } finally {
    await member.sql({ timeoutMs: KEY_MS }, (query) => query('SELECT lo_unlink($1)', [oid]));
  }
}

export function readKey(local: Instance, oid: number): Promise<Buffer> {
  return local.member.sql({ timeoutMs: 2 * KEY_MS, signal: local.signal }, async (query) => {
    const look = async (): Promise<unknown> =>
      (await query('SELECT lo_get(oid) AS key FROM pg_largeobject_metadata WHERE oid = $1', [oid]))[0]?.['key'];
    const key = await poll(look, POLL_MS, deadlineFor(local, KEY_MS));
    if (Buffer.isBuffer(key)) return key;
    throw transferFailure(`${local.context.name} did not replay the key within ${KEY_MS / 1000} s`);
  });
}

/** `name` is authenticated too, so that one part cannot be passed off as another. */
export async function seal(key: Buffer, name: string, data: Buffer): Promise<string> {
  const nonce = randomBytes(NONCE_BYTES);
  const cipher = createCipheriv(CIPHER, key, nonce).setAAD(Buffer.from(name));
  const body = [cipher.update(await promisify(deflateRaw)(data, { level: 1, chunkSize: 1 << 20 })), cipher.final()];
  return Buffer.concat([nonce, cipher.getAuthTag(), ...body]).toString('base64');
}

export async function unseal(key: Buffer, name: string, sealed: string): Promise<Buffer> {
  const bytes = Buffer.from(sealed, 'base64');
  try {
    const cipher = createDecipheriv(CIPHER, key, bytes.subarray(0, NONCE_BYTES), { authTagLength: TAG_BYTES });
    cipher.setAAD(Buffer.from(name)).setAuthTag(bytes.subarray(NONCE_BYTES, NONCE_BYTES + TAG_BYTES));
    const body = Buffer.concat([cipher.update(bytes.subarray(NONCE_BYTES + TAG_BYTES)), cipher.final()]);
    return await promisify(inflateRaw)(body, { chunkSize: 1 << 20 });
  } catch {
    throw transferFailure(`part ${name} is damaged, or does not come from this upgrade`);
  }
}

export function transferFailure(detail: string): Refusal {
  return new Refusal(UPGRADE_ERRORS.transfer({ detail }));
}
