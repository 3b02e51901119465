// One member's part in a password rotation. PostgreSQL holds one password per role, so all members first store the new passwords.
// The primary then changes the roles in one transaction, and each member switches as soon as its own server has replayed that.
// Open connections are not affected. Every operation can be repeated.
import { Redacted } from '../../../core/model/redacted.ts';
import { identifier } from '../../../core/model/sql-quote.ts';
import { ADMIN_ERRORS } from '../../../errors/features/admin.ts';
import { isLoginRefusal } from '../../../postgres/access/sql/login-refusal.ts';
import { deadlineIn, poll } from '../../../system/deadline.ts';
import { Refusal } from '../../../system/refusal.ts';
import { removeFile } from '../../../system/write-file.ts';
import { type AdminContext, readMemberFiles } from '../admin-member.ts';
import { AGENT_ROLES } from '../agent-roles.ts';
import { replaceFiles } from '../replace-files.ts';
import type { RunSql } from '../roles/catalog.ts';
import { runSteps } from '../roles/change.ts';
import { checkPassword, isVerifierOf, scramVerifier } from '../../../postgres/access/sql/password-verifier.ts';
import { passwordClause } from '../roles/steps.ts';
import type { RotationStatus } from '../status.ts';
import { passwordEdits, type Passwords } from './password-edits.ts';
import { type NewPasswords, readRotation, ROTATION_FILE, rotationPath, type RotationRecord } from './rotation-file.ts';

const SQL_MS = 3_000;
const REPLAY_MS = 5_000;
const RELOAD_MS = 20_000;
const POLL_MS = 50;
const VERIFIERS = 'SELECT rolname::text AS name, rolpassword AS verifier FROM pg_authid WHERE rolname = ANY($1)';

export function rotationStatus({ id, members, passwords, phase }: RotationRecord): RotationStatus {
  return { id, members, phase, roles: AGENT_ROLES.filter((role) => passwords[role] !== undefined) };
}

/** Its methods must not run concurrently. */
export class MemberRotation {
  readonly #context: AdminContext;

  constructor(context: AdminContext) {
    this.#context = context;
  }

  /** Throws Refusal unless this member could switch. Returns true if it and its server use these passwords already. */
  async check(wanted: NewPasswords): Promise<boolean> {
    const { name, scope, member } = this.#context;
    if (wanted.scope !== scope) throw new Refusal(ADMIN_ERRORS.otherCluster({ name, scope, wanted: wanted.scope }));
    for (const password of Object.values(wanted.passwords)) checkPassword(password);
    await passwordEdits(await readMemberFiles(name, member.configPaths), wanted.passwords);
    return this.#agentUses(wanted.passwords) && (await this.#serverHas(wanted.passwords, member.sql.bind(member)));
  }

  async stage(wanted: NewPasswords): Promise<void> {
    const { name, dir, member } = this.#context;
    const pending = await readRotation(dir);
    if (pending?.id === wanted.id) return;
    if (pending !== undefined) throw new Refusal(ADMIN_ERRORS.otherRotation({ name, id: pending.id }));
    await this.check(wanted);
    await this.#save({ ...wanted, phase: 'staged', previous: member.config().postgresql.superuser.password?.reveal() });
  }

  /** On the primary: changes the roles. */
  async commit(id: string): Promise<void> {
    const { name, member } = this.#context;
    const record = await this.#record(id);
    if (member.status()?.isPrimary !== true) throw new Refusal(ADMIN_ERRORS.notPrimary({ name }));
    const sql = this.#sqlWithEitherPassword(record);
    if (await this.#serverHas(record.passwords, sql)) return;
    await passwordEdits(await readMemberFiles(name, member.configPaths), record.passwords);
    await this.#save({ ...record, phase: 'switching' });
    const statements = [...this.#byUsername(record.passwords)].map(
      ([username, password]) => `ALTER ROLE ${identifier(username)} ${passwordClause(scramVerifier(password))}`,
    );
    // Do not wait for a standby: it may need the new password in order to connect.
    await runSteps(sql, [{ statements: [`SET LOCAL synchronous_commit = 'local'`, ...statements] }]);
    await this.#use(record.passwords);
  }

  /** Called once the primary has the new passwords. The phase stays `switching` until the local server has them too. */
  async activate(id: string): Promise<RotationStatus> {
    const { clock, signal, member } = this.#context;
    const record = { ...(await this.#record(id)), phase: 'switching' as const };
    await this.#save(record);
    if (await this.follow(record)) return rotationStatus({ ...record, phase: 'done' });
    // The server may be unable to replay anything until it can log in to the primary. A stopped one may need pg_rewind first.
    await this.#use(member.status()?.state === 'running' ? this.#withoutSuperuser(record.passwords) : record.passwords);
    const isDone = await poll(
      async () => (await this.follow(record)) || undefined,
      4 * POLL_MS,
      deadlineIn(clock, REPLAY_MS, signal),
    );
    return rotationStatus({ ...record, phase: isDone ? 'done' : 'switching' });
  }

  /** Switches if the local server has the new passwords, and returns whether it has. */
  async follow(record: RotationRecord): Promise<boolean> {
    if (!(await this.#serverHas(record.passwords, this.#sqlWithEitherPassword(record)).catch(() => false)))
      return false;
    await this.#save({ ...record, phase: 'switching' });
    await this.#use(record.passwords);
    await this.#save({ ...record, phase: 'done' });
    return true;
  }

  /** Deletes the record, if it is still in the phase that the caller saw. */
  async forget(id: string, phase: 'staged' | 'done'): Promise<void> {
    const { name, dir } = this.#context;
    const record = await readRotation(dir);
    if (record?.id !== id) return;
    if (record.phase !== phase) throw new Refusal(ADMIN_ERRORS.otherRotation({ name, id }));
    await removeFile(rotationPath(dir));
  }

  async #record(id: string): Promise<RotationRecord> {
    const record = await readRotation(this.#context.dir);
    if (record?.id !== id) throw new Refusal(ADMIN_ERRORS.notStaged({ id, names: this.#context.name }));
    return record;
  }

  async #save(record: RotationRecord): Promise<void> {
    const { dir, member } = this.#context;
    await ROTATION_FILE.write(rotationPath(dir), record, member.runAs);
  }

  async #use(passwords: Passwords): Promise<void> {
    const { name, member, clock, signal } = this.#context;
    await replaceFiles(await passwordEdits(await readMemberFiles(name, member.configPaths), passwords));
    if (this.#agentUses(passwords)) return;
    member.reload();
    const isLoaded = await poll(
      () => this.#agentUses(passwords) || undefined,
      POLL_MS,
      deadlineIn(clock, RELOAD_MS, signal),
    );
    if (isLoaded === undefined)
      throw new Refusal(ADMIN_ERRORS.cannotReload({ name, detail: 'the agent still uses the old passwords' }));
  }

  /** Another role may be the superuser under the same name, and share its password file. */
  #withoutSuperuser(passwords: Passwords): Passwords {
    const { postgresql } = this.#context.member.config();
    const roles = AGENT_ROLES.filter((role) => postgresql[role]?.username !== postgresql.superuser.username);
    return Object.fromEntries(
      roles.flatMap((role) => (passwords[role] === undefined ? [] : [[role, passwords[role]]])),
    );
  }

  #agentUses(passwords: Passwords): boolean {
    const { postgresql } = this.#context.member.config();
    return AGENT_ROLES.every(
      (role) => passwords[role] === undefined || postgresql[role]?.password?.reveal() === passwords[role],
    );
  }

  #byUsername(passwords: Passwords): ReadonlyMap<string, string> {
    const { postgresql } = this.#context.member.config();
    return new Map(
      AGENT_ROLES.flatMap((role) => {
        const username = postgresql[role]?.username;
        const password = passwords[role];
        return username === undefined || password === undefined ? [] : [[username, password] as const];
      }),
    );
  }

  async #serverHas(passwords: Passwords, sql: RunSql): Promise<boolean> {
    const wanted = this.#byUsername(passwords);
    const rows = await sql({ timeoutMs: SQL_MS }, (query) => query(VERIFIERS, [[...wanted.keys()]]));
    return [...wanted].every(([username, password]) =>
      rows.some(({ name, verifier }) => name === username && isVerifierOf(String(verifier), password)),
    );
  }

  #sqlWithEitherPassword({ passwords, previous }: RotationRecord): RunSql {
    const { member } = this.#context;
    return (options, work) =>
      member.sql(options, work).catch((error: unknown) => {
        const configured = member.config().postgresql.superuser.password?.reveal();
        const other = configured === passwords.superuser ? previous : passwords.superuser;
        if (other === undefined || !isLoginRefusal(error)) throw error;
        return member.sql({ ...options, password: new Redacted(other) }, work);
      });
  }
}
