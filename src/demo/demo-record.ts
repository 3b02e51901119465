// The demo's record in its directory. It is used to resume a kept cluster and to clean up after a demo that was killed.
import { createHmac, randomBytes } from 'node:crypto';
import { z } from 'zod';
import type { Shape } from '../client/endpoint.ts';
import { storedFile } from '../system/stored-file.ts';

const PROCESS = z.object({ pid: z.number().gt(1), startTicks: z.number() });
const RECORD = z.object({
  version: z.literal(1),
  /** The demo that uses, or last used, the directory. */
  demo: PROCESS,
  /** The processes that it started and has not seen exit. */
  started: z.array(PROCESS),
  /** The directory outlives the demo. */
  kept: z.boolean(),
  memberCount: z.number(),
  ports: z.object({
    members: z.array(z.object({ postgres: z.number(), restapi: z.number() })),
    etcd: z.array(z.object({ client: z.number(), peer: z.number() })),
  }),
  passwords: z.object({ superuser: z.string(), replication: z.string(), rewind: z.string(), restapi: z.string() }),
});
/** A directory without a valid record is not the demo's, and is left alone. */
export const DEMO_FILE = storedFile({ version: 1, schema: RECORD, ifUnreadable: 'ignore', layout: 'indented' });

export type DemoRecord = Shape<typeof RECORD>;
export type Passwords = DemoRecord['passwords'];

export function newPasswords(): Passwords {
  const password = (): string => randomBytes(18).toString('base64url');
  return { superuser: password(), replication: password(), rewind: password(), restapi: password() };
}

/** It is derived, so that a kept cluster has one whichever release wrote its record. */
export function etcdPasswordOf({ superuser }: Passwords): string {
  return createHmac('sha256', superuser).update('etcd').digest('base64url');
}
