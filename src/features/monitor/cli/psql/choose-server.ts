// Finds the server that `kornakctl psql` connects to.
import { callFeature } from '../../../../client/feature-client.ts';
import { findMembers, type FoundMembers, memberNamed, requireMembers } from '../../../../client/members/find.ts';
import { namedCluster } from '../../../../client/read-cluster.ts';
import { type MemberRole, oneMember } from '../../../../ctl/chosen-members.ts';
import type { Session } from '../../../../ctl/session.ts';
import { CTL_ERRORS } from '../../../../errors/ctl.ts';
import { PSQL_ERRORS } from '../../../../errors/ctl/psql.ts';
import { Refusal } from '../../../../system/refusal.ts';
import { RESTORE_API } from '../../../restore/api.ts';

export interface ServerChoice {
  readonly member?: string;
  readonly role?: MemberRole;
  readonly inspection?: boolean;
}

export interface PsqlServer {
  /** Shown in the prompt. */
  readonly name: string;
  /** An address, or a socket's directory. */
  readonly host: string;
  readonly port: number;
}

const STATUS_MS = 10_000;

/** Throws Refusal if no server matches. `own` is this node's server, for which neither etcd nor an agent is needed. */
export async function chooseServer(choice: ServerChoice, own: PsqlServer, session: Session): Promise<PsqlServer> {
  const { member, role, inspection } = choice;
  if (member !== undefined && role !== undefined) throw new Refusal(CTL_ERRORS.roleAndMember());
  if (member === own.name && inspection !== true) return own;
  const found = await findMembers(namedCluster(undefined, session), session, []);
  if (inspection === true) return inspectedCopy(found, member, own.name, session);
  const server = await liveServer(found, choice, own, session);
  return server.name === own.name ? own : server;
}

async function liveServer(
  found: FoundMembers,
  { member, role }: ServerChoice,
  own: PsqlServer,
  session: Session,
): Promise<PsqlServer> {
  const { cluster, reading, etcdError = '' } = found;
  if (reading === undefined)
    throw new Refusal(PSQL_ERRORS.withoutEtcd({ detail: etcdError, member: member ?? found.leader ?? own.name }));
  if (member !== undefined) memberNamed(found, member);
  const chosen = await oneMember({ cluster, member, role }, session, () => Promise.resolve(reading));
  if (chosen?.host === undefined)
    throw new Refusal(PSQL_ERRORS.noServer({ cluster, wanted: member ?? role ?? 'leader' }));
  return { name: chosen.name, host: chosen.host, port: Number(chosen.port) };
}

/** The open copy on this node. Its socket cannot be reached from another one, so the error then names the right node. */
async function inspectedCopy(
  found: FoundMembers,
  named: string | undefined,
  ownName: string,
  session: Session,
): Promise<PsqlServer> {
  const copyOn = async (name: string) =>
    (await callFeature(session, memberNamed(found, name), { ...RESTORE_API.status, budgetMs: STATUS_MS })).inspection;
  const copy = await copyOn(named ?? ownName);
  if (copy?.member === ownName) return { name: `copy on ${ownName}`, host: copy.socket_dir, port: copy.port };
  const answers = await Promise.allSettled(requireMembers(found).map(({ name }) => copyOn(name)));
  const other = copy ?? answers.map((answer) => answer.status === 'fulfilled' && answer.value).find(Boolean);
  throw new Refusal(
    other ? PSQL_ERRORS.copyElsewhere({ member: other.member }) : PSQL_ERRORS.noCopy({ member: named ?? ownName }),
  );
}
