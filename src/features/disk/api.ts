// The routes below /kornak/disk, for their handlers and their callers.
import { z } from 'zod';
import { endpointsOf, type Shape } from '../../client/endpoint.ts';

const RELEASE = z.object({
  /** `bytes` is 0 for a reserve that had been released before. */
  reserves: z.array(z.object({ path: z.string(), bytes: z.number(), free_bytes: z.number() })),
});
export type Release = Shape<typeof RELEASE>;

export const DISK_API = { release: endpointsOf('disk').endpoint('POST', '/release', RELEASE) };
