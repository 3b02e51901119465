import type { Received } from '../../../api/agent-api.ts';
import { withPath } from '../../../api/client.ts';
import { callAgent } from '../../../client/call-agent.ts';
import { lsnFrom } from '../../../core/layout/fields.ts';
import { failoverPriority, neverLeaderBecause } from '../../../core/model/tags.ts';
import type { RecoveryFacts } from '../../../core/explain/recovery-plan.ts';
import { tagsFrom } from '../../../api/peers/peer-status.ts';
import type { ClusterView } from '../../../core/model/cluster.ts';
import type { Session } from '../../session.ts';
import { walReportIn } from '../../../core/layout/wal-fields.ts';
import { WAL_PROBLEMS } from '../../../core/model/wal-report.ts';

const BUDGET_MS = 5_000;

export type RecoveryAnswer =
  | {
      readonly kind: 'facts';
      readonly url: string;
      readonly facts: RecoveryFacts;
      /** The member that it confirms as primary in failsafe mode. */
      readonly failsafeLeader: string | undefined;
      /** REST API addresses by member name, as it last read them from etcd. */
      readonly knownMembers: Readonly<Record<string, string | undefined>>;
    }
  | { readonly kind: 'silent'; readonly url: string; readonly name: string | undefined; readonly why: string };

/** Asks a member for the state of its data directory. */
async function gather(
  { cluster, name }: { readonly cluster: string; readonly name?: string },
  apiUrl: string,
  session: Session,
): Promise<RecoveryAnswer> {
  const url = withPath(apiUrl, '/kornak/recovery');
  if (url === undefined) return { kind: 'silent', url: apiUrl, name, why: 'the address is not a valid URL' };
  const { reply, body = {} } = await callAgent(session, url, 'GET /kornak/recovery', { budgetMs: BUDGET_MS });
  const silent = (why: string): RecoveryAnswer => ({ kind: 'silent', url, name, why });
  if (reply.kind !== 'answered') return silent(reply.why);
  const { member, scope = cluster, failsafe_leader: failsafeLeader, known_members: knownMembers = {} } = body;
  if (member === undefined) return silent(`status ${reply.status}; it is not a Kornak agent, or it is still starting`);
  if (scope !== cluster) return silent(`it is a member of cluster ${scope}`);
  return { kind: 'facts', url, facts: factsOf(member, body), failsafeLeader, knownMembers };
}

/** Asks the members in etcd and at `urls`, then the members that only they or the failsafe key know about. */
export async function gatherAll(
  cluster: string,
  view: ClusterView | undefined,
  urls: readonly string[],
  session: Session,
): Promise<readonly RecoveryAnswer[]> {
  const first = await Promise.all([
    ...(view?.members ?? []).flatMap(({ name, data }) =>
      data.apiUrl === undefined ? [] : [gather({ cluster, name }, data.apiUrl, session)],
    ),
    ...urls.map((url) => gather({ cluster }, url, session)),
  ]);
  const asked = new Set(first.map((each) => (each.kind === 'facts' ? each.facts.name : each.name)));
  const known = [view?.failsafe.value ?? {}, ...first.map((each) => (each.kind === 'facts' ? each.knownMembers : {}))];
  const others = [...new Map(known.flatMap((members) => Object.entries(members)))].flatMap(([name, url]) =>
    asked.has(name) || typeof url !== 'string' ? [] : [gather({ cluster, name }, url, session)],
  );
  return [...first, ...(await Promise.all(others))];
}

function factsOf(name: string, body: Received<'GET /kornak/recovery'>): RecoveryFacts {
  const { control, timeline } = body;
  const lsn = lsnFrom(body.lsn);
  const tags = tagsFrom(body);
  const { wal } = walReportIn(body);
  return {
    name,
    systemId: control?.system_identifier,
    controlState: control?.state,
    server: body.server ?? 'unknown',
    position: timeline === undefined || lsn === undefined ? undefined : { timeline, lsn },
    isExact: body.exact === true,
    promoteCommand: body.promote_command,
    wasPrimary: body.was_primary === true,
    priority: failoverPriority(tags),
    walProblem: wal && WAL_PROBLEMS[wal.state],
    neverLeader: neverLeaderBecause(tags),
    why: body.why,
  };
}
