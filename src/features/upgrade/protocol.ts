// The requests and responses of /kornak/upgrade.
import { z } from 'zod';
import type { TaskRecord } from '../../core/model/task.ts';
import type { Problem } from '../../errors/problem.ts';

const MAJOR = z.int().min(10).max(99);
const BIN_DIR = z.string().regex(/^\/[^\0]*$/, 'must be an absolute path');

/** `parent` is the operation that this one is a step of. */
export const STEP_OF = z.strictObject({ parent: z.string().optional() });

export const UPGRADE_REQUEST = STEP_OF.extend({
  to: MAJOR,
  bin_dir: BIN_DIR.optional(),
  keep: z.string().min(1).optional(),
  disable_subscriptions: z.boolean().optional(),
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
});
export type Template = z.infer<typeof TEMPLATE>;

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
    bytes: z.number(),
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

export interface MemberReport {
  readonly problems: readonly Problem[];
  readonly warnings: readonly string[];
  /** The new programs' version, such as `18.1`. */
  readonly release?: string;
  readonly is_delayed?: boolean;
  readonly has_checksums?: boolean;
}

export interface StepResults {
  readonly check: MemberReport;
  readonly prepare: true;
  readonly replay: true;
  /** Whether the member stopped at exactly that checkpoint. */
  readonly hold: boolean;
  readonly link: true;
  /** Whether there was anything to remove. */
  readonly finish: boolean;
}

export interface MemberPlan {
  readonly name: string;
  readonly action: 'upgrade' | 'link' | 'clone' | 'keep';
  /** Why it is cloned. */
  readonly reason?: string | undefined;
}

export interface UpgradePlan {
  readonly from: number;
  readonly to: number;
  readonly members: readonly MemberPlan[];
  readonly holds_clients: boolean;
  /** From the last rehearsal. Null if there was none. */
  readonly expected_wait_ms: number | null;
  readonly warnings: readonly string[];
  /** The upgrade is refused unless this is empty. */
  readonly problems: readonly Problem[];
}

export interface UpgradeOutcome {
  readonly outcome: 'upgraded' | 'undone' | 'finished';
  /** The major version that the cluster runs now. */
  readonly version: number;
  readonly members?: readonly MemberPlan[];
  /** From the request to hold clients until the new primary was running. */
  readonly stopped_ms?: number;
  readonly pg_upgrade_ms?: number;
  /** What is left for the operator. */
  readonly notes: readonly string[];
}

export interface UpgradeStatus {
  /** The upgrade, undo or finish that is running on this member. */
  readonly task: TaskRecord | null;
  /** This member's part in an upgrade, until it is rolled back or finished. */
  readonly part: {
    readonly role: 'primary' | 'replica' | 'kept';
    readonly stage: string;
    readonly from: number;
    readonly to: number;
    /** When the old version stopped. */
    readonly stopped_at: string | null;
  } | null;
}
