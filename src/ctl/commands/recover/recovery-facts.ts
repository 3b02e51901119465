import { withPath } from '../../../api/client.ts';
import { countField, fieldOf, lsnField, recordFromJson, textField } from '../../../core/layout/fields.ts';
import type { JsonRecord } from '../../../core/model/json-record.ts';
import { isRecord } from '../../../core/model/json-record.ts';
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
      readonly knownMembers: JsonRecord;
    }
  | { readonly kind: 'silent'; readonly url: string; readonly name: string | undefined; readonly why: string };

/** Asks a member for the state of its data directory. */
async function gather(
  { cluster, name }: { readonly cluster: string; readonly name?: string },
  apiUrl: string,
  { callApi }: Session,
): Promise<RecoveryAnswer> {
  const url = withPath(apiUrl, '/kornak/recovery');
  if (url === undefined) return { kind: 'silent', url: apiUrl, name, why: 'the address is not a valid URL' };
  const reply = await callApi({ method: 'GET', url, budgetMs: BUDGET_MS });
  const silent = (why: string): RecoveryAnswer => ({ kind: 'silent', url, name, why });
  if (reply.kind !== 'answered') return silent(reply.why);
  const record = (reply.status === 200 ? recordFromJson(reply.body) : undefined) ?? {};
  const [member, scope = cluster, failsafeLeader] = ['member', 'scope', 'failsafe_leader'].map((field) =>
    textField(record, field),
  );
  if (member === undefined) return silent(`status ${reply.status}; it is not a Kornak agent, or it is still starting`);
  if (scope !== cluster) return silent(`it is a member of cluster ${scope}`);
  const knownMembers = isRecord(record['known_members']) ? record['known_members'] : {};
  return { kind: 'facts', url, facts: factsOf(member, record), failsafeLeader, knownMembers };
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

function factsOf(name: string, record: JsonRecord): RecoveryFacts {
  const control = fieldOf(record, 'control');
  const timeline = countField(record, 'timeline');
  const lsn = lsnField(record, 'lsn');
  const tags = tagsFrom(record);
  const { wal } = walReportIn(record);
  return {
    name,
    systemId: isRecord(control) ? textField(control, 'system_identifier') : undefined,
    controlState: isRecord(control) ? textField(control, 'state') : undefined,
    server: textField(record, 'server') ?? 'unknown',
    position: timeline === undefined || lsn === undefined ? undefined : { timeline, lsn },
    isExact: isTrue(record, 'exact'),
    wasPrimary: isTrue(record, 'was_primary'),
    priority: failoverPriority(tags),
    walProblem: wal && WAL_PROBLEMS[wal.state],
    neverLeader: neverLeaderBecause(tags),
    why: textField(record, 'why'),
  };
}

function isTrue(record: JsonRecord, name: string): boolean {
  return fieldOf(record, name) === true;
}
