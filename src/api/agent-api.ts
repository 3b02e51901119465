// Declares the routes that the agent has beyond Patroni's. The handlers, `callAgent` and the OpenAPI document share the declaration.
// The agent and `kornakctl list` import only the types, so that they start without building the schemas.
// A response schema must accept what the previous release sends, so a field that is added later is optional.
import { z } from 'zod';
import { LOGIN_CAUSES, LOGIN_PURPOSES } from '../core/model/fitness.ts';
import type { ApiRequest, HandlerContext } from './endpoint.ts';
import type { JsonAnswer } from './http/answer.ts';

const text = z.string();
const number = z.number();
const count = z.int().min(0);
const flag = z.boolean();
const optionalText = text.optional();
const optionalNumber = number.optional();
const optionalCount = count.optional();
const names = z.array(text);
const apiUrls = z.record(text, optionalText).describe('The api_url of each member, as last read from etcd.');
const anyObject: z.ZodType = z.looseObject({});

const DECISION = z.object({
  scope: text,
  member: text,
  age_ms: number,
  rule: text.describe('The rule that decided the last cycle.'),
  why: text.describe('The reason for that decision.'),
  store: optionalText.describe('Why etcd is unreachable, if it is.'),
});
const ERROR = { code: optionalText.describe('A code from docs/reference/errors.md.'), hint: optionalText };
const EVENT = { kind: text, member: text, wallAt: text, atMs: number, rule: text, text, evidence: anyObject };
const VOLUME = z.object({ use: text, path: text, state: text, for_ms: number, free_bytes: number, why: text });
const SERVER = z.object({ answered_ms_ago: number, silent_ms: number, stuck_ms: number, refusal: text }).partial();
const JOB = z.object({ kind: text, running_ms: number, left_ms: number, cancelled: flag });
const HEARTBEAT = z.object({ reign: count, heard_ms_ago: number, said: text, link: text, postgres: text });

const EXPLANATION = DECISION.extend({
  ...ERROR,
  role: text,
  state: text,
  work: z.object({ text, advancing: flag }).optional(),
  healing: z.object({ rung: text, try: count, why: text, for_ms: number }).optional(),
  health: SERVER.extend({ storage: z.union([z.array(VOLUME.partial()), text]).optional(), unfenced: number }),
  unready_slots: names.optional(),
  commits_wait: flag
    .optional()
    .describe('On a primary: whether commits wait for standbys. Absent while that is not known.'),
  job: JOB.extend({ progress: optionalText, percent: optionalNumber }).optional(),
  timers: z.record(text, optionalNumber).describe('The timeouts, `lease_left_ms` and `guard_left_ms`.'),
  failsafe: z.object({ leads: flag, since_ms: number, leader: text, promised_ms: number }).partial().optional(),
  leader_heartbeat: HEARTBEAT.extend({ lease_not_renewed_ms: number }).partial().optional(),
  last_known: z.object({ leader: optionalText, members: apiUrls }).optional(),
  nonsense: z.array(z.object({ key: text, why: text })).optional(),
  events: z.array(z.object({ ...EVENT, ...ERROR, level: optionalText })),
  cluster_events: z.array(z.unknown()).describe('The events of all members, as last read from etcd.'),
});

const CONTROL = z.object({ state: text, system_identifier: text, checkpoint_lsn: count, checkpoint_timeline: count });
const RECOVERY = DECISION.extend({
  data: text,
  server: text,
  control: CONTROL.extend({ min_recovery_end_lsn: count, min_recovery_end_timeline: count }).optional(),
  timeline: optionalCount,
  lsn: optionalCount,
  exact: flag.describe('False if there may be more WAL on disk than `lsn`.'),
  wal: anyObject.optional().describe('`state` and `end`, while the WAL is damaged or in doubt.'),
  promote_command: optionalText.describe('For a standby that has replayed its WAL and still accepts no connections.'),
  was_primary: flag,
  tags: anyObject,
  never_leader: flag,
  failsafe_leader: optionalText,
  known_members: apiUrls.optional(),
});

const SWITCH_REPORT = z
  .object({ term: count, server: text, timeline: count, lsn: count, replayed_lsn: count, streaming: flag })
  .extend({ senders: names, logical_slots: names })
  .partial()
  .extend({ revision: count, busy: flag });

const DIVERGENCE = z
  .object({ id: text, member: text, systemId: text, at: text, cause: text, reason: text, verdict: text, state: text })
  .extend({
    mayBeAhead: flag.optional(),
    isProtected: flag.optional(),
    leader: z.object({ member: text, timeline: count }),
    timeline: count,
    fork: z.object({ timeline: count, lsn: text }).nullable(),
    end: text,
    bytes: number,
    mayBeAcknowledged: flag,
    transactions: z.object({ committed: count, aborted: count }).nullable(),
    setAside: text.nullable(),
  });
const DIVERGENCE_SUMMARY = DIVERGENCE.extend({ relations: count, notes: count, kept_bytes: count });
const DIVERGENCE_RECORD = DIVERGENCE.extend({
  relations: z.array(z.object({ name: text, records: count })),
  notes: names,
  kept: z.object({ directory: text, files: names, bytes: count }).nullable(),
});

const SOURCE_STATE = z.enum(['primary', 'standby', 'stopped', 'unknown']);
const TRIAL_OUTCOME = z.enum(['passed', 'skipped', 'corrected', 'refused']);
const LOGIN = z.object({ purpose: z.enum(LOGIN_PURPOSES), server: text, user: text, database: text });

/** `answers` has, for each status, the schema of the JSON or the meaning of the text. */
export const AGENT_API = {
  'GET /kornak/config': {
    doc: 'Every setting in effect on this member and its source, with secrets shown as ***.',
    answers: { 200: z.array(z.object({ key: text, value: z.unknown().optional(), source: text })) },
  },
  'GET /kornak/source': {
    doc: "Connects to each host of a standby cluster's source, and reports whether it is a primary.",
    answers: { 200: z.array(z.object({ host: text, port: count, state: SOURCE_STATE, reason: optionalText })) },
  },
  'GET /kornak/logins': {
    doc: "Tries this member's replication and rewind logins on the members that may lead, and lists those that are refused.",
    answers: {
      200: z.object({ refused_logins: z.array(LOGIN.extend({ cause: z.enum(LOGIN_CAUSES), detail: text })) }),
    },
  },
  'GET /kornak/cluster-switch': {
    doc: "This member's WAL position, standbys and logical slots, for a switchover between clusters.",
    answers: { 200: SWITCH_REPORT },
  },
  'GET /kornak/recent-log': {
    doc: "The last 1,000 lines of the agent's log.",
    answers: { 200: z.array(z.object({ id: number, at_ms: number, text })) },
  },
  'POST /kornak/trial': {
    doc: 'Tests the body as the dynamic configuration on this member, and returns the result of each check. Changes nothing.',
    takes: anyObject,
    answers: {
      200: z.array(z.object({ means: text, outcome: TRIAL_OUTCOME, text })),
      409: 'Another configuration is being tested.',
    },
  },
  'POST /kornak/bootstrap': {
    doc: 'Initializes the cluster on this member. Returns 202 once started, or 409 with the reason for a refusal.',
    answers: { 202: 'Started.', 409: 'The bootstrap was refused.' },
  },
  'POST /kornak/reinitialize-check': {
    doc: 'Checks whether the data directory could be replaced, and whether a new copy fits. Changes nothing.',
    takes: z.object({ remove_data: flag.optional().describe('Delete the old data instead of moving it aside.') }),
    answers: { 200: z.object({ obstacle: text.nullable().describe('The reason for a refusal.') }) },
  },
  'GET /kornak/divergence': {
    doc: 'Lists the divergence records of this member.',
    answers: { 200: z.object({ divergences: z.array(DIVERGENCE_SUMMARY) }) },
  },
  'GET /kornak/divergence/:id': {
    doc: 'One complete divergence record.',
    answers: { 200: DIVERGENCE_RECORD, 404: 'No such record.' },
  },
  'DELETE /kornak/divergence/:id': {
    doc: 'Deletes the files kept for a record. A repair that was on hold can then discard the diverged data.',
    answers: { 200: 'Discarded.', 400: 'The ID is missing.', 404: 'No such record.' },
  },
  'GET /kornak/recovery': {
    doc: 'The pg_control data and the WAL position of this member, for choosing a leader after an outage.',
    answers: { 200: RECOVERY },
  },
  'GET /kornak/explain': {
    doc: 'Explains the last decision of this member: rule, error code, timers, job, and the events of the member and the cluster.',
    answers: { 200: EXPLANATION },
  },
};

export type AgentRoute = keyof typeof AGENT_API;

type BodyOf<Declaration> = Declaration extends { answers: { 200: z.ZodType<unknown, infer Body> } } ? Body : never;
type Complete<T> = T extends number ? T | bigint : T extends object ? { readonly [K in keyof T]: Complete<T[K]> } : T;
type Lenient<T> = T extends readonly (infer Item)[]
  ? readonly Lenient<Item>[]
  : T extends object
    ? { readonly [K in keyof T]?: Lenient<T[K]> }
    : T extends string
      ? string
      : T;

/** The body that a handler sends. A WAL position is a bigint. */
export type Sent<Route extends AgentRoute> = Complete<BodyOf<(typeof AGENT_API)[Route]>>;
export type Handler<Route extends AgentRoute> = (
  request: ApiRequest,
  context: HandlerContext,
) => JsonAnswer<Sent<Route>> | Promise<JsonAnswer<Sent<Route>>>;

/** The body that a caller gets from any version. Any field may be missing, and an enumeration may have a new value. */
export type Received<Route extends AgentRoute> = Lenient<BodyOf<(typeof AGENT_API)[Route]>>;
