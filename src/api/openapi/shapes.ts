// The request and response shapes of each endpoint. An endpoint without a shape does not compile.
import { z } from 'zod';
import { AGENT_API } from '../agent-api.ts';
import type { RouteName } from '../contract.ts';
import { boolean, clusterSchema, configSchema, map, statusSchema, string } from './schemas.ts';

export interface Shape {
  readonly doc?: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly takes?: z.ZodType;
  /** For each status, the JSON schema or the meaning of the text. `answersOf` adds the common statuses. */
  readonly answers: Readonly<Record<number, z.ZodType | string>>;
  /** Media type of a successful response that is neither JSON nor a message. Null if it has no body. */
  readonly mediaType?: string | null;
}

const lag = 'Maximum lag of a replica, in bytes or with the unit kB, MB, GB or TB.';
const CHANGED = { 200: configSchema, 409: 'Another client changed the configuration at the same time.' };
const LEADER_CHANGED = {
  200: 'The new leader holds the lock. It accepts writes once its `GET /primary` returns 200.',
  412: 'A precondition is not met.',
  503: 'The operation failed, or its outcome is unknown. If the leader refused it, the `X-Kornak-Cause` header has the `code`, `message` and `hint` as JSON.',
};
const MEMBERS = z.object({ leader: string('The current leader.'), candidate: string('The member to promote.') });
const TIME = string('ISO 8601, with a time zone.');
const BAD_TIME = 'The time is invalid or in the past.';
const CITUS = { takes: map('An event of a worker.'), answers: { 200: '`OK`' } };

export const HEALTH_SHAPE: Shape = {
  query: {
    lag,
    replication_state: 'Required replication state of a replica.',
    site: 'Required site. The checks for the leader ignore it.',
    stale: '`drain`: a replica that would pass, but is beyond `kornak.max_read_lag`, returns 404.',
  },
  answers: { 200: statusSchema, 404: statusSchema, 503: statusSchema },
};

export const SHAPES: Readonly<Record<string, Shape>> = {
  'GET /patroni': { answers: { 200: statusSchema } },
  'GET /cluster': { answers: { 200: clusterSchema } },
  'GET /history': {
    answers: { 200: z.array(z.array(z.unknown()).describe('Timeline, LSN, reason, time, new leader.')) },
  },
  'GET /config': { answers: { 200: configSchema, 502: 'There is no valid configuration.' } },
  'GET /metrics': { mediaType: 'text/plain', answers: { 200: 'The text format of Prometheus.' } },
  'GET /liveness': { mediaType: null, answers: { 200: 'The HA loop is running.', 503: 'The HA loop has stalled.' } },
  'GET /readiness': {
    query: { lag, mode: '`write`: measure the lag of received WAL instead of replayed WAL.' },
    mediaType: null,
    answers: { 200: 'Ready.', 503: 'Not ready.' },
  },
  'GET /failsafe': { answers: { 200: map('The api_url of each member, by name.'), 502: 'There is no failsafe key.' } },
  'POST /failsafe': {
    takes: z.object({
      name: string('Name of the leader.'),
      conn_url: string('URL of its PostgreSQL.').optional(),
      api_url: string('URL of its REST API.').optional(),
      slots: map('The LSN of each replication slot, by name.').optional(),
    }),
    answers: { 200: '`Accepted`', 500: 'The failsafe grant was refused.', 502: 'Failsafe mode is off.' },
  },
  'DELETE /failsafe': {
    takes: map('The leader, and the last of its requests to withdraw.'),
    answers: { 200: '`Forgotten`' },
  },
  'PATCH /config': { takes: configSchema, answers: CHANGED },
  'PUT /config': { takes: configSchema, answers: { ...CHANGED, 502: 'The write failed, or its outcome is unknown.' } },
  'POST /switchover': {
    takes: MEMBERS.partial({ candidate: true }).extend({
      site: string('The site of the member to promote.').optional(),
      allow_async: boolean('Accept a named candidate that is not a synchronous standby.').optional(),
      scheduled_at: TIME.optional(),
    }),
    answers: { ...LEADER_CHANGED, 202: 'Scheduled.', 422: BAD_TIME },
  },
  'POST /failover': { takes: MEMBERS.partial({ leader: true }), answers: LEADER_CHANGED },
  'DELETE /switchover': {
    answers: { 200: 'Cancelled.', 404: 'Nothing is scheduled.', 409: 'Another client changed it at the same time.' },
  },
  'POST /restart': {
    takes: z
      .object({
        schedule: TIME,
        role: z.enum(['primary', 'standby_leader', 'replica']),
        postgres_version: string('Restart only if PostgreSQL is older than this version.'),
        restart_pending: boolean('If present, with any value: restart only if a restart is pending.'),
        timeout: z.union([z.number(), z.string()]).describe('Seconds, or with a unit.'),
      })
      .partial(),
    answers: {
      200: 'Restarted.',
      202: 'Scheduled.',
      409: 'Another restart is already scheduled.',
      422: BAD_TIME,
      500: 'A restart cannot be scheduled in maintenance mode.',
    },
  },
  'DELETE /restart': { answers: { 200: 'Cancelled.', 404: 'Nothing is scheduled.' } },
  'POST /reload': { answers: { 202: '`reload scheduled`' } },
  'POST /reinitialize': {
    takes: z
      .object({
        force: boolean('Cancel the running operation.'),
        from_leader: boolean('Copy from the leader.'),
        remove_data: boolean('Delete the old data instead of moving it aside.'),
      })
      .partial(),
    answers: { 200: 'Started.' },
  },
  'POST /wakeup': { answers: { 200: '`OK`' } },
  'POST /sigterm': { answers: { 202: '`shutdown scheduled`' } },
  'POST /citus': CITUS,
  'POST /mpp': CITUS,
  'GET /kornak/heartbeat': { mediaType: 'application/x-ndjson', answers: { 200: 'A stream of JSON lines.' } },
  ...AGENT_API,
} satisfies Record<RouteName, Shape>;
