import { textField } from '../../../core/layout/fields.ts';
import type { ClusterView, Member } from '../../../core/model/cluster.ts';
import { callMember, failureDetail, listedAnswer } from '../../../client/call-member.ts';
import type { Session } from '../../session.ts';
import { CTL_ERRORS } from '../../../errors/ctl.ts';
import { codeLines } from '../../output/code-lines.ts';

const BUDGET_MS = 5_000;
/** The sources in `GET /kornak/config` that are neither a local file nor an environment variable. */
const NOT_LOCAL = /^(default|\/config|scope|postgresql\.listen)(,|$)/;

interface Change {
  readonly cluster: string;
  readonly view: ClusterView;
  /** Dotted paths of the changed settings. */
  readonly paths: readonly string[];
}

/** One warning for each member and changed setting that the member's local configuration overrides. Patroni members cannot report this. */
export async function overrideWarnings({ cluster, view, paths }: Change, session: Session): Promise<readonly string[]> {
  const settings = [...new Set(paths.filter((path) => path.startsWith('postgresql.')).map(overriddenUnit))];
  if (settings.length === 0) return [];
  const members = view.members.filter(({ data }) => data.kornak !== undefined);
  return (await Promise.all(members.map((member) => warningsFor(member, cluster, settings, session)))).flat();
}

/** Parameters are merged one by one. Any other local key of `postgresql` replaces the shared key with everything below it. */
function overriddenUnit(path: string): string {
  return path.startsWith('postgresql.parameters.') ? path : path.split('.', 2).join('.');
}

async function warningsFor(
  member: Member,
  cluster: string,
  settings: readonly string[],
  session: Session,
): Promise<readonly string[]> {
  const { name } = member;
  const reply = await callMember(member, { method: 'GET', path: '/kornak/config', budgetMs: BUDGET_MS }, session);
  const values = listedAnswer(reply);
  if (values === undefined)
    return [
      `could not check whether the local configuration of ${name} overrides this change: ${failureDetail(reply)}`,
    ];
  const local = values
    .map((value) => ({ key: textField(value, 'key') ?? '', source: textField(value, 'source') ?? 'default' }))
    .filter(({ source }) => !NOT_LOCAL.test(source));
  return settings.flatMap((setting) => {
    const source = local.find(({ key }) => `${key}.`.toLowerCase().startsWith(`${setting}.`.toLowerCase()))?.source;
    if (source === undefined) return [];
    const problem = CTL_ERRORS.overriddenLocally({ setting, name, source, cluster });
    return [[problem.message, ...codeLines(problem)].join('\n')];
  });
}
