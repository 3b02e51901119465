// The record of a password rotation. A member keeps it, with the new passwords, until every member has switched.
import { join } from 'node:path';
import { z } from 'zod';
import { recordFromJson } from '../../../core/layout/fields.ts';
import { ADMIN_ERRORS } from '../../../errors/features/admin.ts';
import { Refusal } from '../../../system/refusal.ts';
import { readIfPresent } from '../../../system/write-file.ts';
import { AGENT_ROLES } from '../agent-roles.ts';

export const NEW_PASSWORDS = z.object({
  version: z.literal(1),
  id: z.string().regex(/^[0-9a-f]{8}$/),
  scope: z.string(),
  members: z.array(z.string()).min(1),
  passwords: z.partialRecord(z.enum(AGENT_ROLES), z.string()),
});

const RECORD = NEW_PASSWORDS.extend({
  phase: z.enum(['staged', 'switching', 'done']),
  /** A failover can lose the change, and then the old superuser password is needed to repeat it. */
  previous: z.string().optional(),
});

/** What every member receives. */
export type NewPasswords = z.output<typeof NEW_PASSWORDS>;
export type RotationRecord = z.output<typeof RECORD>;

export function rotationPath(dir: string): string {
  return join(dir, 'rotation.json');
}

/** Throws Refusal if the file exists but cannot be used. */
export async function readRotation(dir: string): Promise<RotationRecord | undefined> {
  const file = rotationPath(dir);
  const text = await readIfPresent(file);
  if (text === undefined) return undefined;
  const { data } = RECORD.safeParse(recordFromJson(text));
  if (data === undefined) throw new Refusal(ADMIN_ERRORS.invalidRotationFile({ file }));
  return data;
}
