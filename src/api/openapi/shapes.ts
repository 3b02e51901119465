// What each line of the contract takes and answers. A new line does not compile without its shape.
import { z } from 'zod';
import type { Route } from '../contract.ts';
import { boolean, clusterSchema, configSchema, explainSchema, map, statusSchema, string } from './schemas.ts';

export interface Shape {
  readonly query?: Readonly<Record<string, string>>;
  readonly takes?: z.ZodType;
  /** By status: the schema of JSON, or what the text means. Beside those that follow from the line itself. */
  readonly answers: Readonly<Record<number, z.ZodType | string>>;
  /** Of a good answer that is neither JSON nor a message; null: it has no body. */
  readonly mediaType?: string | null;
  /** A segment below the path names a record. */
  readonly id?: 'optional' | 'required';
}

type NameOf<Each> = Each extends Route ? `${Each['method']} ${Each['path']}` : never;

const lag = 'Bytes, or with kB, MB, GB or TB: how far a replica may be behind.';
const CHANGED = { 200: configSchema, 409: 'Somebody else changed it at the same time.' };
const HANDED = { 200: 'Another member leads.', 412: 'The cluster does not allow it.', 503: 'Failed, or unknown.' };
const WHO = z.object({ leader: string('Who leads now.'), candidate: string('Who is to lead.') });
const TIME = string('ISO 8601, with a zone.');
const BAD_TIME = 'The time is past, or none.';
const CITUS = { takes: map('An event of a worker.'), answers: { 200: '`OK`' } };

export const HEALTH_SHAPE: Shape = {
  query: { lag, replication_state: 'What it must be on a replica.' },
  answers: { 200: statusSchema, 503: statusSchema },
};

export const SHAPES: Readonly<Record<string, Shape>> = {
  'GET /patroni': { answers: { 200: statusSchema } },
  'GET /cluster': { answers: { 200: clusterSchema } },
  'GET /history': {
    answers: { 200: z.array(z.array(z.unknown()).describe('Timeline, LSN, reason, time, new leader.')) },
  },
  'GET /config': { answers: { 200: configSchema, 502: 'There is none.' } },
  'GET /metrics': { mediaType: 'text/plain', answers: { 200: 'The text format of Prometheus.' } },
  'GET /liveness': { mediaType: null, answers: { 200: 'It decides.', 503: 'It has not for too long.' } },
  'GET /readiness': {
    query: { lag, mode: '`write`: what is received counts, not what is replayed.' },
    mediaType: null,
    answers: { 200: 'Ready.', 503: 'Not ready.' },
  },
  'GET /failsafe': { answers: { 200: map('By name, the api_url.'), 502: 'There is no such key.' } },
  'POST /failsafe': {
    takes: z.object({
      name: string('The leader.'),
      conn_url: string('Its PostgreSQL.').optional(),
      api_url: string('Its API.').optional(),
      slots: map('By name, the LSN.').optional(),
    }),
    answers: { 200: '`Accepted`', 500: 'Not promised.', 502: 'Failsafe mode is off.' },
  },
  'DELETE /failsafe': { takes: map('Which leader, and which of its requests.'), answers: { 200: '`Forgotten`' } },
  'PATCH /config': { takes: configSchema, answers: CHANGED },
  'PUT /config': { takes: configSchema, answers: { ...CHANGED, 502: 'Not written, or unknown.' } },
  'POST /switchover': {
    takes: WHO.partial({ candidate: true }).extend({ scheduled_at: TIME.optional() }),
    answers: { ...HANDED, 202: 'Scheduled.', 422: BAD_TIME },
  },
  'POST /failover': { takes: WHO.partial({ leader: true }), answers: HANDED },
  'DELETE /switchover': { answers: { 200: 'Taken back.', 404: 'None is scheduled.', 409: 'Changed meanwhile.' } },
  'POST /restart': {
    takes: z
      .object({
        schedule: TIME,
        role: z.enum(['primary', 'standby_leader', 'replica']),
        postgres_version: string('Only below this one.'),
        restart_pending: boolean('Where the key is there at all: only if parameters wait.'),
        timeout: z.union([z.number(), z.string()]).describe('Seconds, or with a unit.'),
      })
      .partial(),
    answers: {
      200: 'Restarted.',
      202: 'Scheduled.',
      409: 'Another is scheduled.',
      422: BAD_TIME,
      500: 'Nothing is scheduled in pause.',
    },
  },
  'DELETE /restart': { answers: { 200: 'Taken back.', 404: 'None is scheduled.' } },
  'POST /reload': { answers: { 202: '`reload scheduled`' } },
  'POST /reinitialize': {
    takes: z
      .object({ force: boolean('Cancel what is under way.'), from_leader: boolean('Copy from the leader.') })
      .partial(),
    answers: { 200: 'Begun.' },
  },
  'POST /sigterm': { answers: { 202: '`shutdown scheduled`' } },
  'POST /citus': CITUS,
  'POST /mpp': CITUS,
  'GET /kornak/heartbeat': { mediaType: 'application/x-ndjson', answers: { 200: 'Lines without an end.' } },
  'GET /kornak/config': { answers: { 200: z.array(map('`key`, `value` and `source`.')) } },
  'POST /kornak/trial': {
    takes: configSchema,
    answers: { 200: z.array(map('`means`, `outcome` and `text`.')), 409: 'Another is being tried.' },
  },
  'POST /kornak/bootstrap': { answers: { 202: 'Begun.', 409: 'It may not.' } },
  'GET /kornak/divergence': { id: 'optional', answers: { 200: map('`divergences`, or one.'), 404: 'No such record.' } },
  'DELETE /kornak/divergence': {
    id: 'required',
    answers: { 200: 'Discarded.', 400: 'None is named.', 404: 'No such record.' },
  },
  'GET /kornak/recovery': { answers: { 200: map('What `kornakctl recover` plans from.') } },
  'GET /kornak/explain': { answers: { 200: explainSchema } },
} satisfies Record<NameOf<Route>, Shape>;
