// kornakctl user and database. The leader plans and runs the SQL; this side reads the password and turns it into a verifier.
import { secretFromText } from '../../../../config/sources/secret-files.ts';
import { oneLine } from '../../../../core/basics/one-line.ts';
import type { Member } from '../../../../core/model/cluster.ts';
import { identifier } from '../../../../core/model/sql-quote.ts';
import { namedCluster, readExisting } from '../../../../client/read-cluster.ts';
import { type Cell, cell, printedRows } from '../../../../ctl/output/print-rows.ts';
import type { Session } from '../../../../ctl/session.ts';
import { ADMIN_ERRORS } from '../../../../errors/features/admin.ts';
import { ADMIN_API } from '../../api.ts';
import type { AccessChange } from '../../roles/change.ts';
import { scramVerifier } from '../../../../postgres/access/sql/password-verifier.ts';
import { checkName } from '../../roles/steps.ts';
import type { UserInfo } from '../../status.ts';
import { Refusal } from '../../../../system/refusal.ts';
import {
  ctlOn,
  getAdmin,
  leaderOf,
  localChannel,
  postAdmin,
  reach,
  remoteChannel,
  type SecretChannel,
} from '../admin-client.ts';
import { confirmPlan } from '../../../../ctl/confirm-plan.ts';
import { Aborted } from '../../../../ctl/terminal/terminal.ts';
import type { UserFlags, PasswordFlags, CreateFlags, AccessFlags, ListFlags } from './command.ts';
import { loginWarnings, restrictionColumns } from './restrictions.ts';
import { CTL_ERRORS } from '../../../../errors/ctl.ts';

export async function createDatabase(name: string, flags: UserFlags, session: Session): Promise<number> {
  return run({ kind: 'create-database', name }, openChannel(session, await findLeader(flags, session)), flags, session);
}

export async function setOwner(database: string, name: string, flags: UserFlags, session: Session): Promise<number> {
  const channel = openChannel(session, await findLeader(flags, session));
  return run({ kind: 'set-owner', name, database }, channel, flags, session);
}

export async function setAccess(name: string, flags: AccessFlags, session: Session): Promise<number> {
  const { database, access, allowAdministered: allowsAdministered } = flags;
  const channel = openChannel(session, await findLeader(flags, session));
  return run({ kind: 'set-access', name, database, access, allowsAdministered }, channel, flags, session);
}

export async function dropUser(name: string, flags: UserFlags, session: Session): Promise<number> {
  return run({ kind: 'drop-user', name }, openChannel(session, await findLeader(flags, session)), flags, session);
}

export async function createUser(name: string, flags: CreateFlags, session: Session): Promise<number> {
  checkName(name);
  const { database, access = 'read-write', replication: isReplication } = flags;
  const change = {
    kind: 'create-user',
    name,
    isReplication,
    canCreateRole: flags.createrole,
    allowsAdministered: flags.allowAdministered,
    grant: database === undefined ? undefined : { database, access },
  } as const;
  const leader = await findLeader(flags, session);
  const existing = await findUser(name, leader, session);
  const keepsPassword = existing !== undefined && passwordSource(flags) === undefined;
  const channel = keepsPassword ? openChannel(session, leader) : await secretChannel(leader, 'create', session);
  const request = keepsPassword
    ? change
    : { ...change, verifier: scramVerifier(await readPassword(name, flags, session), existing?.salt) };
  return run(request, channel, flags, session);
}

export async function setPassword(name: string, flags: PasswordFlags, session: Session): Promise<number> {
  const leader = await findLeader(flags, session);
  const existing = await findUser(name, leader, session);
  if (existing === undefined) throw new Refusal(ADMIN_ERRORS.noUser({ name: oneLine(name) }));
  if (!existing.attributes.includes('LOGIN'))
    throw new Refusal(ADMIN_ERRORS.noLogin({ name: oneLine(name), role: oneLine(identifier(name)) }));
  const channel = await secretChannel(leader, 'password', session);
  const password = await readPassword(name, flags, session);
  // The stored salt shows whether the password is the same. A new password gets a new salt.
  const change = { kind: 'set-password', name, verifier: scramVerifier(password, existing.salt) } as const;
  const { plan } = await channel(ADMIN_API.access, { change });
  const code = await run(
    plan.length === 0 ? change : { ...change, verifier: scramVerifier(password) },
    channel,
    flags,
    session,
  );
  for (const line of loginWarnings(existing)) session.terminal.talk(line);
  return code;
}

export async function listUsers(flags: ListFlags, session: Session): Promise<number> {
  const users = await getAdmin(session, await findLeader(flags, session), ADMIN_API.users);
  const list = (texts: readonly string[], data: unknown = texts): Cell => ({ ...cell(texts.join(', ')), data });
  const extra = restrictionColumns(users);
  const rows = users.map((user) => [
    cell(user.name),
    list(user.attributes),
    list(
      user.grants.map(({ database, access }) => `${database}: ${access}`),
      user.grants,
    ),
    list(user.memberOf),
    cell(user.password),
    ...extra.map(({ cellOf }) => cellOf(user)),
  ]);
  const titles = ['User', 'Attributes', 'Access', 'Member of', 'Password', ...extra.map(({ title }) => title)];
  const names = ['user', 'attributes', 'access', 'member_of', 'password', ...extra.map(({ name }) => name)];
  session.terminal.out(printedRows(flags.format, { columns: titles.map((title) => ({ title })), names, rows }));
  return 0;
}

async function run(change: AccessChange, send: SecretChannel, flags: UserFlags, session: Session): Promise<number> {
  const { terminal } = session;
  const { plan } = await send(ADMIN_API.access, { change });
  if (plan.length === 0) {
    terminal.out(
      change.kind === 'drop-user' ? `Not changed: there is no user "${oneLine(change.name)}"` : 'Not changed',
    );
    return 0;
  }
  for (const line of plan) terminal.out(oneLine(line));
  const declined = CTL_ERRORS.declined({ action: change.kind.replace('-', ' ') });
  if (!(await confirmPlan({ declined }, flags, session.terminal))) return 0;
  await send(ADMIN_API.access, { change, confirmed: plan });
  terminal.out('Success');
  return 0;
}

async function findLeader(flags: Pick<UserFlags, 'cluster'>, session: Session): Promise<Member> {
  const cluster = namedCluster(flags.cluster, session);
  return leaderOf(cluster, (await readExisting(cluster, session)).view);
}

async function findUser(name: string, leader: Member, session: Session): Promise<UserInfo | undefined> {
  return (await getAdmin(session, leader, ADMIN_API.users)).find((user) => user.name === name);
}

/** For requests without secrets. */
function openChannel(session: Session, leader: Member): SecretChannel {
  return (call, body) => postAdmin(session, leader, call, body);
}

async function secretChannel(leader: Member, verb: string, session: Session): Promise<SecretChannel> {
  const reached = await reach(session, leader);
  const channel = remoteChannel(session, reached) ?? (await localChannel(session, reached));
  if (channel !== undefined) return channel;
  throw new Refusal(
    ADMIN_ERRORS.runOnLeader({ name: leader.name, command: `${ctlOn(reached.status)} user ${verb} …` }),
  );
}

function passwordSource({ passwordFile, passwordStdin }: PasswordFlags): string | undefined {
  return passwordStdin === true ? '-' : passwordFile;
}

export async function readPassword(name: string, flags: PasswordFlags, { terminal }: Session): Promise<string> {
  const source = passwordSource(flags);
  if (source === '-' && terminal.isInputTerminal) return terminal.askSecret(`Password for ${oneLine(name)}`);
  // The confirmation cannot be read from standard input after the password.
  const isAnswerable = source !== '-' || flags.force === true || flags.dryRun === true;
  if (source !== undefined && isAnswerable) return secretFromText(await terminal.read(source));
  if (source !== undefined) throw new Refusal(ADMIN_ERRORS.stdinNeedsForce());
  // The usual hint for a prompt without an answer advises --force, which gives no password.
  const ask = (question: string): Promise<string> =>
    terminal.askSecret(question).catch((error: unknown) => {
      const hasEnded = error instanceof Aborted && error.problem.code === CTL_ERRORS.noInput.code;
      throw hasEnded ? new Aborted(ADMIN_ERRORS.noPassword({ name: oneLine(name) })) : error;
    });
  const password = await ask(`Password for ${oneLine(name)}`);
  if (password === (await ask('Enter it again'))) return password;
  throw new Refusal(ADMIN_ERRORS.invalidPassword({ reason: 'the two entries differ' }));
}
