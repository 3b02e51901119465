// kornakctl secrets rotate. The passwords and each member's phase are on the members, so any machine can resume.
// See features/admin/secrets/member-rotation.ts.
import { randomBytes } from 'node:crypto';
import { join, resolve } from 'node:path';
import { secretFromText } from '../../config/sources/secret-files.ts';
import type { ClusterView, Member } from '../../core/model/cluster.ts';
import { namedCluster, readExisting } from '../../client/read-cluster.ts';
import { showProgress } from '../../client/feature-client.ts';
import type { RunningOperation, Work } from '../../client/record/operation.ts';
import { runFromTerminal } from '../../ctl/run-operation.ts';
import type { Session } from '../../ctl/session.ts';
import { ADMIN_ERRORS } from '../../errors/features/admin.ts';
import type { NewPasswords } from '../../features/admin/secrets/rotation-file.ts';
import { AGENT_ROLES, type AgentRole, type RotationStatus } from '../../features/admin/status.ts';
import { Refusal } from '../../system/refusal.ts';
import { shellQuote } from '../../system/shell-quote.ts';
import { writeFileIfChanged } from '../../system/write-file.ts';
import {
  absentMembers,
  askMembers,
  ctlOn,
  isConfirmed,
  leaderOf,
  postAdmin,
  reach,
  type ReachedMember,
  remoteChannel,
  writing,
} from '../admin-client.ts';
import type { PlanFlags } from '../plan-options.ts';
import { choosePasswords, rolesToRotate } from './new-passwords.ts';

export interface RotateFlags extends PlanFlags {
  readonly role?: readonly AgentRole[];
  readonly from?: string;
  readonly skip: readonly string[];
  readonly resume?: boolean;
  readonly abort?: boolean;
}

interface Run {
  readonly cluster: string;
  readonly view: ClusterView;
  /** The members that answered, leader first. */
  readonly reached: readonly ReachedMember[];
  /** The members that did not, except those to skip. */
  readonly missing: readonly string[];
  readonly flags: RotateFlags;
  readonly session: Session;
}

/** A member waits a few seconds for its server each time. */
const ACTIVATIONS_MAX = 6;

export async function rotate(named: string | undefined, flags: RotateFlags, session: Session): Promise<number> {
  const cluster = namedCluster(named, session);
  const { view } = await readExisting(cluster, session);
  const leader = leaderOf(cluster, view);
  if (view.config.value?.paused === true && !flags.abort) throw new Refusal(ADMIN_ERRORS.paused({ cluster }));
  const others = view.members.filter((member) => member !== leader && !flags.skip.includes(member.name));
  const first = await reach(session, leader);
  const { answers, silent } = await askMembers(others, (member) => reach(session, member), session);
  const reached = [first, ...answers];
  const pending = reached.find(({ status }) => status.rotation !== null)?.status.rotation ?? undefined;
  const unreached = (pending?.members ?? absentMembers(view)).filter(
    (name) => !reached.some(({ member }) => member.name === name),
  );
  const missing = [...new Set([...silent, ...unreached])].filter((name) => !flags.skip.includes(name));
  const run = { cluster, view, reached, missing, flags, session };
  if (pending !== undefined) await (isRestartable(run) ? restart(pending.id, run) : proceed(pending, run));
  else if (flags.resume || flags.abort) session.terminal.out('Not changed: no rotation is in progress');
  else await begin(run);
  return 0;
}

/** An earlier run ended before every member had the passwords, so nobody uses them, and this run can send new ones. */
function isRestartable({ reached, missing, flags, session }: Run): boolean {
  const phases = reached.map(({ status }) => status.rotation?.phase);
  const isUnused = phases.includes(undefined) && phases.every((phase) => phase === undefined || phase === 'staged');
  const canSend = missing.length === 0 && reached.every((each) => remoteChannel(session, each) !== undefined);
  return isUnused && canSend && !flags.resume && !flags.abort;
}

async function restart(id: string, run: Run): Promise<void> {
  const holders = run.reached.filter(({ status }) => status.rotation?.id === id);
  await abort(id, holders, run);
  await begin(run);
}

function checkReady({ reached, missing }: Run): void {
  const down = [
    ...missing,
    ...reached.filter(({ member }) => member.data.state !== 'running').map(({ member }) => member.name),
  ];
  if (down.length > 0) throw new Refusal(ADMIN_ERRORS.membersMissing({ names: down.join(', ') }));
  const standbyLeader = reached.find(({ member }) => member.data.role === 'standby_leader')?.member.name;
  if (standbyLeader !== undefined) throw new Refusal(ADMIN_ERRORS.notPrimary({ name: standbyLeader }));
}

async function begin(run: Run): Promise<void> {
  const { cluster, reached, flags, session } = run;
  const { terminal } = session;
  checkReady(run);
  const usernames = rolesToRotate(
    flags.role ?? AGENT_ROLES,
    new Map(reached.map(({ member, status }) => [member.name, status.usernames])),
  );
  const { from } = flags;
  const read =
    from === undefined
      ? undefined
      : async (role: AgentRole) => secretFromText(await terminal.read(join(from, `${role}.password`)));
  const members = reached.map(({ member }) => member.name);
  const rotation = {
    version: 1,
    id: randomBytes(4).toString('hex'),
    scope: cluster,
    members,
    passwords: await choosePasswords(usernames, read),
  } as const;
  const channels = reached.flatMap((each) => remoteChannel(session, each) ?? []);
  const checks = await Promise.all(
    channels.map((send) => send<{ is_current: boolean }>('/rotation', { rotation, dry_run: true })),
  );
  if (checks.length === reached.length && checks.every(({ is_current: isCurrent }) => isCurrent))
    return terminal.out('Not changed: all members use these passwords');
  const roles = Object.entries(usernames).map(([role, user]) => `${user} (${role})`);
  terminal.out(`1. Store new passwords for ${roles.join(', ')} on ${members.join(', ')}`);
  terminal.out(`2. Change them in PostgreSQL on ${members[0] ?? ''}, in one transaction`);
  terminal.out("3. Write them to each member's configuration or password files, and reload its agent");
  terminal.talk('Warning: other programs that log in as these users will need the new passwords');
  if (!(await isConfirmed(flags, 'rotation', session))) return;
  if (channels.length < reached.length) return explainStaging(rotation, run);
  await recorded(rotation.id, run, async (operation) => {
    try {
      operation.progress({ phase: 'storing the new passwords on the members' });
      for (const send of channels) await send('/rotation', { rotation });
      await operation.passPointOfNoReturn();
    } catch (error) {
      await Promise.allSettled(reached.map(({ member }) => forget(member, rotation.id, 'staged', session)));
      throw error;
    }
    await switchMembers(rotation.id, reached, run, operation);
  });
}

/** The members need no etcd to switch, and stopping between two of them would be worse than going on without it. */
function recorded(id: string, { cluster, session }: Run, work: Work<void>): Promise<void> {
  return runFromTerminal(session.terminal, ({ waitMs }) =>
    session.dcs.operations(cluster).run(
      {
        kind: 'rotation',
        detail: id,
        withoutEtcd: 'continue',
        waitMs,
        waitsFor: ({ kind, detail }) => kind === 'rotation' && detail === id,
        onChange: (record) => showProgress(session.terminal, record),
      },
      work,
    ),
  );
}

async function explainStaging(rotation: NewPasswords, { cluster, reached, session }: Run): Promise<never> {
  const name = `kornak-rotation-${rotation.id}.json`;
  const path = resolve(name);
  await writing(path, () =>
    writeFileIfChanged({ path, mode: 0o600, owner: undefined }, `${JSON.stringify(rotation)}\n`),
  );
  const lines = [
    `The new passwords are in ${path}. Copy this file to each member over SSH, and run there, as root or as the agent's user:`,
    ...reached.map(({ member, status }) => `  on ${member.name}: ${ctlOn(status)} secrets stage ${name}`),
    `Then run "kornakctl secrets rotate ${shellQuote(cluster)} --resume" once, and delete the copies.`,
  ];
  for (const line of lines) session.terminal.out(line);
  const names = reached.filter((each) => remoteChannel(session, each) === undefined).map(({ member }) => member.name);
  throw new Refusal(ADMIN_ERRORS.stageByHand({ names: names.join(', ') }));
}

/** Continues or cancels the rotation that some member has a record of. */
async function proceed({ id, members, roles }: RotationStatus, run: Run): Promise<void> {
  const { reached, missing, flags, session } = run;
  const holders = reached.filter(({ status }) => status.rotation?.id === id);
  const started = holders.find(({ status }) => status.rotation?.phase !== 'staged');
  const lacking = reached.filter((each) => !holders.includes(each)).map(({ member }) => member.name);
  if (started !== undefined && flags.abort)
    throw new Refusal(ADMIN_ERRORS.otherRotation({ id, name: started.member.name }));
  // A member that is down may be the primary that changed the passwords.
  if (started === undefined && missing.length > 0)
    throw new Refusal(ADMIN_ERRORS.membersMissing({ names: missing.join(', ') }));
  if (flags.abort) return abort(id, holders, run);
  if (started === undefined && lacking.length > 0)
    throw new Refusal(ADMIN_ERRORS.notStaged({ id, names: lacking.join(', ') }));
  for (const name of lacking.filter((each) => !members.includes(each)))
    session.terminal.talk(`Warning: ${name} joined during the rotation; copy the new passwords to it yourself`);
  session.terminal.out(`Resume rotation ${id} of the passwords for ${roles.join(', ')}`);
  if (!(await isConfirmed(flags, 'rotation', session))) return;
  await recorded(id, run, async (operation) => {
    await operation.passPointOfNoReturn();
    await switchMembers(id, holders, run, operation);
  });
}

async function abort(id: string, holders: readonly ReachedMember[], run: Run): Promise<void> {
  const { flags, session } = run;
  session.terminal.out(
    `Delete the unused passwords of rotation ${id} from ${holders.map(({ member }) => member.name).join(', ')}`,
  );
  if (!(await isConfirmed(flags, 'cancellation', session))) return;
  await recorded(id, run, async (operation) => {
    operation.progress({ phase: 'deleting the unused passwords' });
    await operation.passPointOfNoReturn();
    // The leader is first: without its record, nobody can change the passwords.
    for (const { member } of holders) await forget(member, id, 'staged', session);
  });
  session.terminal.out(`Success: rotation ${id} was cancelled`);
}

async function switchMembers(
  id: string,
  holders: readonly ReachedMember[],
  { cluster, view, missing, session }: Run,
  operation: RunningOperation,
): Promise<void> {
  const leader = leaderOf(cluster, view);
  const members = holders.map(({ member }) => member);
  const incomplete = (detail: string): Refusal => new Refusal(ADMIN_ERRORS.rotationIncomplete({ id, detail }));
  try {
    operation.progress({ phase: `changing the passwords on ${leader.name}` });
    // Records are deleted only after all members have switched, and the leader's is deleted last.
    if (members.includes(leader)) await postAdmin(session, leader, `/rotation/${id}/commit`);
    operation.progress({ phase: 'switching the members to the new passwords' });
    const { silent } = await askMembers(members, (member) => activate(member, id, session), session);
    const waiting = [...silent, ...missing];
    if (waiting.length > 0) throw incomplete(`the new passwords are not yet in use on ${waiting.join(', ')}`);
    await operation.confirm();
    for (const member of members.toReversed()) await forget(member, id, 'done', session);
  } catch (error) {
    throw error instanceof Refusal && error.problem.code !== ADMIN_ERRORS.rotationIncomplete.code
      ? incomplete(error.message)
      : error;
  }
  session.terminal.out(`Success: rotation ${id} is complete`);
}

async function activate(member: Member, id: string, session: Session): Promise<void> {
  for (let tries = 0; tries < ACTIVATIONS_MAX; tries += 1) {
    const { phase } = await postAdmin<RotationStatus>(session, member, `/rotation/${id}/activate`);
    if (phase === 'done') return session.terminal.out(`${member.name} uses the new passwords`);
  }
  throw new Refusal(
    ADMIN_ERRORS.rotationIncomplete({ id, detail: `PostgreSQL on ${member.name} has not replayed the change` }),
  );
}

function forget(member: Member, id: string, phase: 'staged' | 'done', session: Session): Promise<unknown> {
  return postAdmin(session, member, `/rotation/${id}/forget`, { phase });
}
