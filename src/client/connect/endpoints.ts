// /etc/kornak/endpoints.json: the addresses at which clients reach a cluster. Setup writes it on every node and proxy host.
import { z } from 'zod';
import { CONNECT_ERRORS } from '../../errors/ctl/connect.ts';
import { Refusal } from '../../system/refusal.ts';
import { storedFile } from '../../system/stored-file.ts';
import { readIfPresent } from '../../system/write-file.ts';

export const ENDPOINTS_FILE = '/etc/kornak/endpoints.json';

const PORT = z.int().min(1).max(65_535);
const HOST = z.object({ name: z.string(), address: z.string() });

const ENDPOINTS = z.object({
  version: z.literal(1),
  cluster: z.string(),
  /** The CA of the servers' certificates, which name every address in this file. */
  caFile: z.string().optional(),
  /** PostgreSQL itself. */
  nodes: z.array(HOST.extend({ port: PORT })),
  proxy: z
    .object({
      hosts: z.array(HOST).min(1),
      virtualIp: z.string().optional(),
      loadBalancer: z.string().optional(),
      writePort: PORT,
      readPort: PORT,
      poolPort: PORT,
      /** Absent if Kornak 0.4 wrote the file. */
      healthPort: PORT.optional(),
      /** Named prepared statements work on the pooled port. False if PgBouncer's version is unknown. */
      poolPrepares: z.boolean(),
      /** PgBouncer learns the server's spelling of a client's settings. Absent if that is not known. */
      poolLearnsSpelling: z.boolean().optional(),
    })
    .optional(),
  /** The cluster file's `pause_tolerance`. Absent means 0. */
  pauseToleranceMs: z.number().min(0).optional(),
  /** The firewall admits no operator to the dashboard's port. */
  isDashboardClosed: z.boolean().optional(),
  /** The users of the cluster file. The owners of databases come first. */
  users: z.array(z.object({ name: z.string(), database: z.string() })),
});

export type Endpoints = z.infer<typeof ENDPOINTS>;

/** Setup ignores an unreadable file, because it writes the file again. */
export const ENDPOINTS_RECORD = storedFile({
  version: 1,
  schema: ENDPOINTS,
  ifUnreadable: 'ignore',
  layout: 'indented',
});

/** Undefined if this machine has no such file for `cluster`. Throws Refusal if the file cannot be used. */
export async function readEndpoints(cluster: string, path = ENDPOINTS_FILE): Promise<Endpoints | undefined> {
  const text = await readIfPresent(path).catch((error: NodeJS.ErrnoException) => {
    throw new Refusal(CONNECT_ERRORS.unreadableEndpoints({ path, reason: error.code ?? error.message }));
  });
  if (text === undefined) return undefined;
  const data = ENDPOINTS_RECORD.parse(text);
  if (data === undefined)
    throw new Refusal(CONNECT_ERRORS.unreadableEndpoints({ path, reason: 'it is damaged or from a newer release' }));
  return data.cluster === cluster ? data : undefined;
}
