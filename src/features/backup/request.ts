// The bodies of an operator's backup requests.
import { z } from 'zod';
import { REPOSITORY_NAMES } from '../../config/features/backup.ts';
import { BACKUP_TYPE } from '../repository/status.ts';

export const TEXT = z.string().regex(/^[^\0]+$/, 'must be text');
export const LABEL = z
  .string()
  .regex(/^\d{8}-\d{6}F(_\d{8}-\d{6}[DI])?$/, 'must be the label of a backup, such as 20240116-010000F');
const NAME = z
  .string()
  .regex(
    /^[\p{L}\p{N}][\p{L}\p{N}_.:-]{0,62}$/u,
    'must have 1 to 63 letters, digits and the signs _ . : - and begin with a letter or digit',
  )
  .refine((name) => !LABEL.safeParse(name).success, 'must not look like the label of a backup');
const UNTIL = z.iso.datetime('must be ISO 8601 in UTC').nullable().default(null);
export const REPO = z.enum(REPOSITORY_NAMES).optional();

export const CREATE_REQUEST = z.strictObject({
  repo: REPO,
  type: BACKUP_TYPE.default('full'),
  member: TEXT.optional(),
  start_over: z.boolean().optional(),
  keep: z.strictObject({ name: NAME, until: UNTIL }).optional(),
});

export const EXPIRE_REQUEST = z.strictObject({
  repo: REPO,
  label: LABEL.optional(),
  dry_run: z.boolean().default(false),
});

export const KEEP_REQUEST = z.strictObject({ repo: REPO, label: LABEL.optional(), name: NAME, until: UNTIL });

export const RELEASE_REQUEST = z
  .strictObject({
    repo: REPO,
    name: NAME.optional(),
    label: LABEL.optional(),
    surplus: z.boolean().optional(),
    dry_run: z.boolean().default(false),
  })
  .refine(
    ({ name, label, surplus }) => [name, label, surplus].filter(Boolean).length === 1,
    'give exactly one of --name, --label and --surplus',
  );

export const DRILL_REQUEST = z.strictObject({ repo: REPO, label: LABEL.optional(), member: TEXT.optional() });

type AnyRequest = z.input<typeof CREATE_REQUEST> & z.input<typeof KEEP_REQUEST> & z.input<typeof RELEASE_REQUEST>;

/** These three have all the fields of the others. A field that is undefined is not sent. */
export type OperationBody = { readonly [Field in keyof AnyRequest]?: AnyRequest[Field] | undefined };
