import { callMember, documentOf } from '../../../client/call-member.ts';
import { memberStatusFrom } from '../../../client/members/status.ts';
import { textField } from '../../../core/layout/fields.ts';
import type { Member } from '../../../core/model/cluster.ts';
import { serverVersion } from '../../../core/model/server-version.ts';
import { reportUnknownMembers } from '../../chosen-members.ts';
import { refusedExit, type Session, readOrWarn } from '../../session.ts';
import type { Terminal } from '../../terminal/terminal.ts';

/** Printing kornakctl's own version needs no configuration, so the session is opened on demand. */
export interface LazySession {
  readonly terminal: Terminal;
  readonly open: () => Promise<Session>;
}

export interface VersionOptions {
  readonly own: string;
  /** The name that the program was invoked with. */
  readonly name?: string;
  /** If undefined, print only kornakctl's version. */
  readonly cluster: string | undefined;
  /** If empty, all members. */
  readonly members: readonly string[];
}

const BUDGET_MS = 5_000;

/** Prints kornakctl's version, then each member's agent and PostgreSQL versions. */
export async function version(
  { own, name: called = 'kornakctl', cluster, members }: VersionOptions,
  opening: LazySession,
): Promise<number> {
  opening.terminal.out(`${called} version ${own}`);
  if (cluster === undefined) return 0;
  const session = await opening.open();
  const { view, isAbsent } = await readOrWarn(cluster, session);
  const asked = view.members.filter(({ name }) => members.length === 0 || members.includes(name));
  const versions = await Promise.all(
    asked.map(async (member) => {
      // Scripts may parse the lines of patronictl.
      const [common, kornak] = await Promise.all([
        versionsOf(member, session),
        called === 'patronictl' ? undefined : kornakVersionOf(member, session),
      ]);
      const text = typeof common === 'string' ? common : `failed to get version: ${common.why}`;
      const line = `${member.name}: ${text}${kornak === undefined ? '' : ` Kornak ${kornak}`}`;
      return { line, isKnown: typeof common === 'string' };
    }),
  );
  for (const line of ['', ...versions.map((each) => each.line)]) opening.terminal.out(line);
  const lacksMember = reportUnknownMembers({ cluster, members }, view, session);
  return isAbsent === true || lacksMember || versions.some(({ isKnown }) => !isKnown) ? refusedExit(session) : 0;
}

async function versionsOf({ data }: Member, { callApi }: Session): Promise<string | { readonly why: string }> {
  if (data.apiUrl === undefined) return { why: 'the member has not published an api_url' };
  const reply = await callApi({ method: 'GET', url: data.apiUrl, budgetMs: BUDGET_MS });
  if (reply.kind !== 'answered') return reply;
  const { agentVersion: agent, serverVersion: server } = memberStatusFrom(documentOf(reply)) ?? {};
  return `Patroni ${agent ?? 'unknown'} PostgreSQL ${server === undefined ? 'unknown' : serverVersion(server)}`;
}

/** The status has only the Patroni version that Kornak is compatible with. Undefined for Patroni, or without access. */
async function kornakVersionOf(member: Member, session: Session): Promise<string | undefined> {
  const reply = await callMember(
    member,
    { method: 'GET', path: '/kornak/monitor/inspection', budgetMs: 2 * BUDGET_MS },
    session,
  );
  return textField(documentOf(reply), 'agent_version');
}
