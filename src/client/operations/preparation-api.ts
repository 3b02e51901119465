// The routes with which a member prepares for a planned stop of the primary.
import { z } from 'zod';
import { endpointsOf, type Shape } from '../endpoint.ts';

export const PREPARATION_STEP = z.enum(['warming', 'checkpoints']);
export type PreparationStep = Shape<typeof PREPARATION_STEP>;

const PREPARATION = z.object({
  /** A step is `stopped` before its start, and once its caller has stopped asking. */
  state: z.enum(['stopped', 'running', 'done']),
  progress: z.string().optional(),
  fraction: z.number().optional(),
  /** Why a step that is done has not achieved its purpose. */
  shortfall: z.string().optional(),
});
export type Preparation = Shape<typeof PREPARATION>;

const { endpoint } = endpointsOf('cache');

export const PREPARATION_API = {
  start: endpoint('POST', '/preparation/:step', PREPARATION),
  follow: endpoint('GET', '/preparation/:step', PREPARATION),
};

/** The limit of each step. A disk of 125 MB/s writes 64 GB twice in this time, or reads them at half its speed. */
export const STEP_MS = 1_200_000;
/** The limit of the checkpoints when they are repeated after a slow check. */
export const REPEAT_MS = 120_000;
/** The most that the steps and the checks add to a command. */
export const PREPARATION_MS = 2 * STEP_MS + REPEAT_MS + 180_000;

/** How each warning begins. Setup recognizes it in the output of kornakctl. */
export const UNPREPARED = 'clients may have to wait:';

/** What setup has kornakctl check after a preparation. */
export const RECHECK = z.object({
  /** The names of the database nodes. */
  expected: z.array(z.string()),
  /** The work may be a repair, so only the problems that arise during the preparation count. */
  mayRepair: z.boolean().optional(),
  /** If this is set, the switchover must lose nothing else. */
  acceptedLosses: z.array(z.string()).optional(),
});
export type Recheck = Shape<typeof RECHECK>;

/** The environment variable in which setup passes a Recheck to kornakctl, as JSON. */
export const RECHECK_VARIABLE = 'KORNAK_RECHECK';
