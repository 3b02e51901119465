// The state of the admin feature. It runs one change at a time.
import { ADMIN_ERRORS } from '../../errors/features/admin.ts';
import { SqlFailure } from '../../postgres/access/base/sql-failure.ts';
import { deadlineIn, poll } from '../../system/deadline.ts';
import { OneAtATime } from '../../system/one-at-a-time.ts';
import { Refusal } from '../../system/refusal.ts';
import type { AdminContext } from './admin-member.ts';
import { AGENT_ROLES } from './agent-roles.ts';
import type { RunSql } from './roles/catalog.ts';
import { type AccessChange, planChange, runSteps } from './roles/change.ts';
import { shownSteps } from './roles/steps.ts';
import { MemberRotation, rotationStatus } from './secrets/member-rotation.ts';
import { readRotation } from './secrets/rotation-file.ts';
import type { AdminStatus } from './status.ts';

const TURN_MS = 25_000;
const FOLLOW_EVERY_MS = 1_000;
const FOLLOW_MS = 24 * 3_600_000;

export class AdminService {
  readonly context: AdminContext;
  readonly rotation: MemberRotation;
  readonly sql: RunSql;
  readonly #marker: string;
  readonly #turns = new OneAtATime();
  #isFollowing = false;

  constructor(context: AdminContext, marker: string) {
    this.context = context;
    this.rotation = new MemberRotation(context);
    this.sql = (options, work) => context.member.sql(options, work);
    this.#marker = marker;
  }

  async status(acceptsSecrets: boolean): Promise<AdminStatus> {
    const { member, dir } = this.context;
    const { postgresql } = member.config();
    const roles = AGENT_ROLES.filter((role) => postgresql[role]?.password !== undefined);
    const record = await readRotation(dir);
    return {
      accepts_secrets: acceptsSecrets,
      config_paths: member.configPaths,
      inbox: { dir, marker: this.#marker },
      usernames: Object.fromEntries(roles.map((role) => [role, postgresql[role]?.username])),
      rotation: record === undefined ? null : rotationStatus(record),
    };
  }

  /** Also turns an error from PostgreSQL into a Refusal. */
  async exclusively<T>(work: () => Promise<T>): Promise<T> {
    const { name, clock, signal } = this.context;
    try {
      const done = await this.#turns.run(work, deadlineIn(clock, TURN_MS, signal));
      if (done === undefined) throw new Refusal(ADMIN_ERRORS.busy({ name }));
      return done.value;
    } catch (error) {
      throw error instanceof SqlFailure ? new Refusal(ADMIN_ERRORS.sqlFailed({ name, detail: error.message })) : error;
    }
  }

  /** Returns the plan. It runs only if it is the one that the operator has `confirmed`. */
  async changeAccess(
    change: AccessChange,
    confirmed: readonly string[] | undefined,
    caller?: string,
  ): Promise<readonly string[]> {
    const { name, member } = this.context;
    if (member.status()?.isPrimary !== true) throw new Refusal(ADMIN_ERRORS.notPrimary({ name }));
    const { postgresql } = member.config();
    const steps = await planChange(
      this.sql,
      change,
      AGENT_ROLES.flatMap((role) => postgresql[role]?.username ?? []),
    );
    const plan = shownSteps(steps);
    if (confirmed === undefined || plan.length === 0) return plan;
    if (plan.join('\n') !== confirmed.join('\n')) throw new Refusal(ADMIN_ERRORS.planChanged());
    await runSteps(this.sql, steps);
    const evidence = caller === undefined ? {} : { claims: caller };
    this.context.publish({ kind: 'admin.access', text: `${change.kind} ${JSON.stringify(change.name)}`, evidence });
    return plan;
  }

  /** Lets this member switch by itself if kornakctl is interrupted after the primary has changed the passwords. */
  async followRotation(): Promise<void> {
    if (this.#isFollowing) return;
    const { operations, clock, dir } = this.context;
    const step = async (): Promise<true | undefined> => {
      const record = await readRotation(dir);
      return record === undefined || record.phase === 'done' || (await this.rotation.follow(record)) || undefined;
    };
    this.#isFollowing = true;
    await operations.start({ kind: 'rotation', isLocal: true }, ({ signal }) =>
      poll(() => this.exclusively(step), FOLLOW_EVERY_MS, deadlineIn(clock, FOLLOW_MS, signal)).finally(() => {
        this.#isFollowing = false;
      }),
    );
  }
}
