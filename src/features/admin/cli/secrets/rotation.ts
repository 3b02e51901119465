// Plans and runs a password rotation. The passwords and each member's phase are on the members, so any machine can resume.
// See features/admin/secrets/member-rotation.ts.
import { randomBytes } from 'node:crypto';
import { absentMembers } from '../../../../client/members/roles.ts';
import type { Client } from '../../../../client/client.ts';
import { fitnessLabels } from '../../../../client/members/trouble.ts';
import { type RunOptions, runRecorded } from '../../../../client/operations/recorded.ts';
import { readExisting } from '../../../../client/read-cluster.ts';
import type { OperationRequest, RunningOperation } from '../../../../client/record/operation.ts';
import type { Member } from '../../../../core/model/cluster.ts';
import { ADMIN_ERRORS } from '../../../../errors/features/admin.ts';
import { AGENT_ROLES, type AgentRole } from '../../agent-roles.ts';
import { ADMIN_API } from '../../api.ts';
import type { NewPasswords } from '../../secrets/rotation-file.ts';
import type { RotationStatus } from '../../status.ts';
import { Refusal } from '../../../../system/refusal.ts';
import {
  collectAnswers,
  leaderOf,
  postAdmin,
  reach,
  type ReachedMember,
  remoteChannel,
  type SecretChannel,
} from '../admin-client.ts';
import { choosePasswords, rolesToRotate, type Usernames } from '../../secrets/new-passwords.ts';

export interface RotationRequest {
  readonly role?: readonly AgentRole[];
  readonly skip: readonly string[];
  readonly resume?: boolean;
  readonly abort?: boolean;
  /** Returns the password that the operator chose. Without it, passwords are generated. */
  readonly readPassword?: ((role: AgentRole) => Promise<string>) | undefined;
}

export interface RotationFacts {
  readonly cluster: string;
  readonly leader: Member;
  /** All that have a key. */
  readonly members: readonly Member[];
  /** The members that answered, leader first. */
  readonly reached: readonly ReachedMember[];
  /** The members that did not, except those to skip. */
  readonly missing: readonly string[];
  /** The members whose REST API cannot take secrets. */
  readonly insecure: readonly string[];
  /** The rotation that some member has a record of. */
  readonly pending: RotationStatus | undefined;
}

interface Change extends RotationFacts {
  readonly id: string;
  /** The members that have its passwords or will get them, leader first. */
  readonly holders: readonly Member[];
}

interface StartPlan extends Change {
  readonly kind: 'start';
  readonly usernames: Usernames;
  /** Secret. */
  readonly rotation: NewPasswords;
}

interface ResumePlan extends Change {
  readonly kind: 'resume';
  readonly roles: RotationStatus['roles'];
  /** The members that joined during the rotation. They do not get its passwords. */
  readonly joined: readonly string[];
}

interface CancelPlan extends Change {
  readonly kind: 'cancel';
  /** It only makes way for a new rotation, which `planStart` plans afterwards. */
  readonly isRestart: boolean;
}

export type RotationChange = StartPlan | ResumePlan | CancelPlan;
export type RotationPlan = RotationChange | { readonly kind: 'unchanged'; readonly reason: 'noRotation' | 'inUse' };

export interface RotationOptions extends RunOptions {
  readonly onSwitched: (member: string) => void;
  readonly onMemberError: (error: Refusal) => void;
}

/** stageByHand: nothing was changed, because the operator has to take the passwords to the members. */
export type RotationOutcome =
  | { readonly kind: 'complete' | 'cancelled' }
  | { readonly kind: 'stageByHand'; readonly rotation: NewPasswords };

/** A member waits a few seconds for its server each time. */
const ACTIVATIONS_MAX = 6;

export async function readRotationFacts(
  cluster: string,
  { skip, abort }: RotationRequest,
  client: Client,
  onMemberError: RotationOptions['onMemberError'],
): Promise<RotationFacts> {
  const { view } = await readExisting(cluster, client);
  const leader = leaderOf(cluster, view);
  if (view.config.value?.paused === true && !abort) throw new Refusal(ADMIN_ERRORS.paused({ cluster }));
  const others = view.members.filter((member) => member !== leader && !skip.includes(member.name));
  const first = await reach(client, leader);
  const { answers, silent } = await collectAnswers(others, (member) => reach(client, member), onMemberError);
  const reached = [first, ...answers];
  const pending = reached.find(({ status }) => status.rotation !== null)?.status.rotation ?? undefined;
  const unreached = (pending?.members ?? absentMembers(view)).filter((name) => !namesOf(reached).includes(name));
  const missing = [...new Set([...silent, ...unreached])].filter((name) => !skip.includes(name));
  const insecure = namesOf(reached.filter((each) => remoteChannel(client, each) === undefined));
  return { cluster, leader, members: view.members, reached, missing, insecure, pending };
}

/** Changes nothing. Throws Refusal if the request cannot be carried out safely. */
export async function planRotation(
  facts: RotationFacts,
  request: RotationRequest,
  client: Client,
): Promise<RotationPlan> {
  if (facts.pending !== undefined) return planPending(facts.pending, facts, request);
  if (request.resume || request.abort) return { kind: 'unchanged', reason: 'noRotation' };
  return planStart(facts, request, client);
}

function planPending(
  { id, members, roles }: RotationStatus,
  facts: RotationFacts,
  request: RotationRequest,
): RotationChange {
  const { reached, missing } = facts;
  const holders = reached.filter(({ status }) => status.rotation?.id === id);
  const change = { ...facts, id, holders: holders.map(({ member }) => member) };
  if (isRestartable(facts, request)) return { ...change, kind: 'cancel', isRestart: true };
  const started = holders.find(({ status }) => status.rotation?.phase !== 'staged');
  const lacking = namesOf(reached.filter((each) => !holders.includes(each)));
  if (started !== undefined && request.abort)
    throw new Refusal(ADMIN_ERRORS.otherRotation({ id, name: started.member.name }));
  // A member that is down may be the primary that changed the passwords.
  if (started === undefined && missing.length > 0)
    throw new Refusal(ADMIN_ERRORS.membersMissing({ names: missing.join(', ') }));
  if (request.abort) return { ...change, kind: 'cancel', isRestart: false };
  if (started === undefined && lacking.length > 0)
    throw new Refusal(ADMIN_ERRORS.notStaged({ id, names: lacking.join(', ') }));
  return { ...change, kind: 'resume', roles, joined: lacking.filter((name) => !members.includes(name)) };
}

/** An earlier run ended before every member had the passwords, so nobody uses them, and this run can send new ones. */
function isRestartable({ reached, missing, insecure }: RotationFacts, { resume, abort }: RotationRequest): boolean {
  const phases = reached.map(({ status }) => status.rotation?.phase);
  const isUnused = phases.includes(undefined) && phases.every((phase) => phase === undefined || phase === 'staged');
  return isUnused && missing.length === 0 && insecure.length === 0 && !resume && !abort;
}

export async function planStart(facts: RotationFacts, request: RotationRequest, client: Client): Promise<RotationPlan> {
  const { cluster, reached, insecure } = facts;
  checkReady(facts);
  const usernames = rolesToRotate(
    request.role ?? AGENT_ROLES,
    new Map(reached.map(({ member, status }) => [member.name, status.usernames])),
  );
  const id = randomBytes(4).toString('hex');
  const passwords = await choosePasswords(usernames, request.readPassword);
  const rotation = { version: 1, id, scope: cluster, members: namesOf(reached), passwords } as const;
  const checks = await Promise.all(
    channelsOf(facts, client).map((send) => send(ADMIN_API.stageRotation, { rotation, dry_run: true })),
  );
  if (insecure.length === 0 && checks.every(({ is_current: isCurrent }) => isCurrent))
    return { kind: 'unchanged', reason: 'inUse' };
  return { ...facts, kind: 'start', id, holders: reached.map(({ member }) => member), usernames, rotation };
}

/** An unfit member, such as one with a full disk, might store the passwords and then be unable to switch to them. */
function checkReady({ members, reached, missing }: RotationFacts): void {
  const unwell = reached.filter(({ member: { data } }) => data.state !== 'running' || data.kornak?.unfit !== undefined);
  const down = [...missing, ...namesOf(unwell)].map((name) => {
    const labels = members.flatMap((member) => (member.name === name ? fitnessLabels(member.data) : []));
    return labels.length === 0 ? name : `${name} (${labels.join(', ')})`;
  });
  if (down.length > 0) throw new Refusal(ADMIN_ERRORS.membersMissing({ names: down.join(', ') }));
  const standbyLeader = reached.find(({ member }) => member.data.role === 'standby_leader')?.member.name;
  if (standbyLeader !== undefined) throw new Refusal(ADMIN_ERRORS.notPrimary({ name: standbyLeader }));
}

/** Throws Refusal if the rotation cannot start or stays incomplete. */
export async function runRotation(
  plan: RotationChange,
  client: Client,
  options: RotationOptions,
): Promise<RotationOutcome> {
  if (plan.kind === 'start' && plan.insecure.length > 0) return { kind: 'stageByHand', rotation: plan.rotation };
  const record: OperationRequest = {
    kind: 'rotation',
    detail: plan.id,
    data: plan.kind === 'cancel' && !plan.isRestart ? { is_abort: true } : undefined,
    // The members need no etcd to switch, and stopping between two of them would be worse than going on without it.
    withoutEtcd: 'continue',
    waitsFor: ({ kind, detail }) => kind === 'rotation' && detail === plan.id,
  };
  await runRecorded(client.dcs.operations(plan.cluster), record, options, async (operation) => {
    if (plan.kind === 'cancel') return cancel(plan, client, operation);
    await (plan.kind === 'start' ? stage(plan, client, operation) : operation.passPointOfNoReturn());
    return switchMembers(plan, client, operation, options);
  });
  return { kind: plan.kind === 'cancel' ? 'cancelled' : 'complete' };
}

async function stage(plan: StartPlan, client: Client, operation: RunningOperation): Promise<void> {
  const { id, holders, rotation } = plan;
  try {
    operation.progress({ phase: 'storing the new passwords on the members' });
    for (const send of channelsOf(plan, client)) await send(ADMIN_API.stageRotation, { rotation });
    await operation.passPointOfNoReturn();
  } catch (error) {
    await Promise.allSettled(holders.map((member) => forget(member, id, 'staged', client)));
    throw error;
  }
}

async function cancel({ id, holders }: CancelPlan, client: Client, operation: RunningOperation): Promise<void> {
  operation.progress({ phase: 'deleting the unused passwords' });
  await operation.passPointOfNoReturn();
  // The leader is first: without its record, nobody can change the passwords.
  for (const member of holders) await forget(member, id, 'staged', client);
}

async function switchMembers(
  { id, leader, holders, missing }: Change,
  client: Client,
  operation: RunningOperation,
  { onSwitched, onMemberError }: RotationOptions,
): Promise<void> {
  const incomplete = (detail: string): Refusal => new Refusal(ADMIN_ERRORS.rotationIncomplete({ id, detail }));
  const switchOne = (member: Member): Promise<void> => activate(member, id, client).then(() => onSwitched(member.name));
  try {
    operation.progress({ phase: `changing the passwords on ${leader.name}` });
    // Records are deleted only after all members have switched, and the leader's is deleted last.
    if (holders.some(({ name }) => name === leader.name))
      await postAdmin(client, leader, { ...ADMIN_API.commitRotation, params: { id } });
    operation.progress({ phase: 'switching the members to the new passwords' });
    const { silent } = await collectAnswers(holders, switchOne, onMemberError);
    const waiting = [...silent, ...missing];
    if (waiting.length > 0) throw incomplete(`the new passwords are not yet in use on ${waiting.join(', ')}`);
    await operation.confirm();
    for (const member of holders.toReversed()) await forget(member, id, 'done', client);
  } catch (error) {
    throw error instanceof Refusal && error.problem.code !== ADMIN_ERRORS.rotationIncomplete.code
      ? incomplete(error.message)
      : error;
  }
}

async function activate(member: Member, id: string, client: Client): Promise<void> {
  for (let tries = 0; tries < ACTIVATIONS_MAX; tries += 1) {
    const { phase } = await postAdmin(client, member, { ...ADMIN_API.activateRotation, params: { id } });
    if (phase === 'done') return;
  }
  throw new Refusal(
    ADMIN_ERRORS.rotationIncomplete({ id, detail: `PostgreSQL on ${member.name} has not replayed the change` }),
  );
}

function forget(member: Member, id: string, phase: 'staged' | 'done', client: Client): Promise<unknown> {
  return postAdmin(client, member, { ...ADMIN_API.forgetRotation, params: { id } }, { phase });
}

function channelsOf({ reached }: RotationFacts, client: Client): readonly SecretChannel[] {
  return reached.flatMap((each) => remoteChannel(client, each) ?? []);
}

function namesOf(reached: readonly ReachedMember[]): string[] {
  return reached.map(({ member }) => member.name);
}
