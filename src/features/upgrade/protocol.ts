// The requests and responses of /kornak/upgrade.
import { z } from 'zod';
import { PROBLEM, type Shape, TASK } from '../../client/endpoint.ts';

const MAJOR = z.int().min(10).max(99);
const BIN_DIR = z.string().regex(/^\/[^\0]*$/, 'must be an absolute path');

/** `parent` is the operation that this one is a step of. */
export const STEP_OF = z.strictObject({ parent: z.string().optional() });

export const UPGRADE_REQUEST = STEP_OF.extend({
  to: MAJOR,
  bin_dir: BIN_DIR.optional(),
  keep: z.string().min(1).optional(),
  /** The indexes are rebuilt first by default. This accepts a stop that is longer than clients wait. */
  reindex_first: z.boolean().optional(),
  reindex_later: z.boolean().optional(),
  accept_stale: z.boolean().optional(),
  disable_subscriptions: z.boolean().optional(),
  allow_unknown_version: z.boolean().optional(),
});
export type UpgradeRequest = z.infer<typeof UPGRADE_REQUEST>;

export const VERSION = z.object({ major: MAJOR, system_id: z.string(), bin_dir: BIN_DIR });
export type Version = z.infer<typeof VERSION>;

/** What a new data directory must have in common with the old one. */
const TEMPLATE = z.object({
  superuser: z.string(),
  encoding: z.string(),
  collate: z.string(),
  ctype: z.string(),
  has_checksums: z.boolean(),
  has_group_access: z.boolean(),
  segment_mb: z.int(),
  /** How many relations pg_upgrade's dumps may lock at once. */
  locked_relations: z.int().min(0).optional(),
});
export type Template = z.infer<typeof TEMPLATE>;

const LOCALE = z.object({
  provider: z.enum(['libc', 'icu']),
  collate: z.string(),
  ctype: z.string(),
  encoding: z.string(),
});
export type Locale = z.infer<typeof LOCALE>;

/** The files are in the directory tsearch_data. */
const TEXT_NEEDS = z.object({ locales: z.array(LOCALE), files: z.array(z.string().regex(/^\w+\.\w+$/)) });
export type TextNeeds = z.infer<typeof TEXT_NEEDS>;

/** The version of each of those locales, and the hash of each file, with the new programs. */
const TEXT_SUPPORT = z.object({
  versions: z.record(z.string(), z.string().nullable()),
  hashes: z.record(z.string(), z.string()),
});
export type TextSupport = Shape<typeof TEXT_SUPPORT>;

/** Where the old primary wrote its shutdown checkpoint. */
const CHECKPOINT = z.object({ lsn: z.string(), timeline: z.int() });
export type Checkpoint = z.infer<typeof CHECKPOINT>;

const STEP = z.object({ id: z.string().regex(/^[\w.-]+$/) });
const TARGET = STEP.extend({ to: MAJOR, bin_dir: BIN_DIR.optional() });

/** What the primary asks of a member, in this order. */
export const MEMBER_STEP = z.discriminatedUnion('step', [
  TARGET.extend({
    step: z.literal('check'),
    template: TEMPLATE,
    extensions: z.array(z.string()),
    libraries: z.array(z.string()),
    plugins: z.array(z.string()).optional(),
    bytes: z.number(),
    text: TEXT_NEEDS.optional(),
  }),
  TARGET.extend({
    step: z.literal('prepare'),
    system_id: z.string(),
    is_kept: z.boolean(),
    key_oid: z.int().optional(),
  }),
  STEP.extend({ step: z.literal('replay'), lsn: z.string() }),
  STEP.extend({ step: z.literal('hold'), checkpoint: CHECKPOINT }),
  STEP.extend({ step: z.literal('link'), origin_limit: z.int().optional() }),
  STEP.extend({ step: z.literal('finish') }),
]);
export type MemberStep = z.infer<typeof MEMBER_STEP>;
export type StepOf<Name extends MemberStep['step']> = Extract<MemberStep, { step: Name }>;

/** What a replica can fetch from the primary. */
export const PART_NAME = /^(probe|manifest-2|0|[1-9]\d*)$/;

export const MEMBER_REPORT = z.object({
  problems: z.array(PROBLEM),
  warnings: z.array(z.string()),
  /** The new programs' version, such as `18.1`. */
  release: z.string().optional(),
  is_delayed: z.boolean().optional(),
  has_checksums: z.boolean().optional(),
  text: TEXT_SUPPORT.optional(),
});
export type MemberReport = Shape<typeof MEMBER_REPORT>;

export const STEP_RESULTS = z.object({
  check: MEMBER_REPORT,
  prepare: z.literal(true),
  replay: z.literal(true),
  /** Whether the member stopped at exactly that checkpoint. */
  hold: z.boolean(),
  link: z.literal(true),
  /** Whether there was anything to remove. */
  finish: z.boolean(),
});
export type StepResults = Shape<typeof STEP_RESULTS>;

const MEMBER_PLAN = z.object({
  name: z.string(),
  action: z.enum(['upgrade', 'link', 'clone', 'keep']),
  /** Why it is cloned. */
  reason: z.string().optional(),
});
export type MemberPlan = Shape<typeof MEMBER_PLAN>;

export const UPGRADE_PLAN = z.object({
  from: z.number(),
  to: z.number(),
  members: z.array(MEMBER_PLAN),
  holds_clients: z.boolean(),
  /** From the last rehearsal, plus `reindex_ms`. Null if there was no rehearsal. */
  expected_wait_ms: z.number().nullable(),
  /** The estimate for the indexes that are rebuilt before clients resume, if there are any. */
  reindex_ms: z.number().optional(),
  warnings: z.array(z.string()),
  /** Indexes and other stored results that the new version may compute differently. */
  affected: z
    .array(
      z.object({ database: z.string(), kind: z.string(), name: z.string(), reason: z.string(), bytes: z.number() }),
    )
    .optional(),
  /** The upgrade is refused unless this is empty. */
  problems: z.array(PROBLEM),
});
export type UpgradePlan = Shape<typeof UPGRADE_PLAN>;

export const UPGRADE_OUTCOME = z
  .object({
    outcome: z.enum(['upgraded', 'undone', 'finished']),
    /** The major version that the cluster runs now. */
    version: z.number(),
    members: z.array(MEMBER_PLAN).optional(),
    /** From the request to hold clients until the new primary was running. */
    stopped_ms: z.number().optional(),
    pg_upgrade_ms: z.number().optional(),
    /** What is left for the operator. */
    notes: z.array(z.string()),
    /** The steps that failed although the new version runs. The notes have the reasons. */
    failed_steps: z.array(z.string()).optional(),
  })
  .meta({ id: 'UpgradeOutcome' });
export type UpgradeOutcome = Shape<typeof UPGRADE_OUTCOME>;

export const UPGRADE_STATUS = z.object({
  /** The upgrade, undo or finish that is running on this member. */
  task: TASK.nullable(),
  /** This member's part in an upgrade, until it is rolled back or finished. */
  part: z
    .object({
      role: z.enum(['primary', 'replica', 'kept']),
      stage: z.string(),
      from: z.number(),
      to: z.number(),
      /** When the old version stopped. */
      stopped_at: z.string().nullable(),
    })
    .nullable(),
});
export type UpgradeStatus = Shape<typeof UPGRADE_STATUS>;
