// How a request with secrets reaches a member: over authenticated TLS, or from kornakctl on the same machine as a file in the
// feature's private directory. Whoever can write there can already read the member's secrets.
import { randomBytes } from 'node:crypto';
import { constants, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { recordFromJson } from '../../core/layout/fields.ts';
import type { FeatureRequest } from '../../core/model/feature-messages.ts';
import type { JsonRecord } from '../../core/basics/json-record.ts';
import { ADMIN_ERRORS } from '../../errors/features/admin.ts';
import { Refusal } from '../../system/refusal.ts';
import { type FileOwner, writeFileIfChanged } from '../../system/write-file.ts';

/** Holds a random text, by which kornakctl recognizes the directory among those of other machines with the same path. */
export const MARKER_FILE = 'marker';

export function inboxFile(dir: string, id: string): string {
  return join(dir, `inbox-${id}.json`);
}

export async function writeMarker(dir: string, owner: FileOwner | undefined): Promise<string> {
  const marker = randomBytes(16).toString('hex');
  await writeFileIfChanged({ path: join(dir, MARKER_FILE), mode: 0o600, owner }, marker);
  return marker;
}

export function acceptsSecrets({ isAuthenticated, isTls }: Omit<FeatureRequest, 'body' | 'query'>): boolean {
  return isAuthenticated && isTls;
}

/** Throws Refusal unless the body came on a secure path. */
export async function secretBody(request: FeatureRequest, dir: string, name: string): Promise<JsonRecord> {
  const { inbox } = request.body;
  if (inbox === undefined && acceptsSecrets(request)) return request.body;
  if (typeof inbox === 'string' && /^[0-9a-f]{32}$/.test(inbox)) {
    const flag = constants.O_RDONLY | constants.O_NOFOLLOW;
    const body = recordFromJson(await readFile(inboxFile(dir, inbox), { encoding: 'utf8', flag }).catch(() => ''));
    await rm(inboxFile(dir, inbox), { force: true });
    if (body !== undefined) return body;
  }
  throw new Refusal(ADMIN_ERRORS.secretRefused({ name }));
}
