import { yamlBlock } from '../../../config/yaml/yaml-text.ts';
import { spacedJson } from '../../../core/layout/compact-json.ts';
import { withoutSecrets } from '../../../core/settings/hidden-secrets.ts';
import { callAgent } from '../../../client/call-agent.ts';
import { failedRequest } from '../../../client/call-member.ts';
import { namedCluster, readExisting, memberNames } from '../../../client/read-cluster.ts';
import { Refusal } from '../../../system/refusal.ts';
import { exitAfterReading, type Session, readOrWarn } from '../../session.ts';
import { CTL_ERRORS } from '../../../errors/ctl.ts';

const BUDGET_MS = 15_000;
const VALUE_WIDTH = 72;

/** Prints the dynamic configuration, or nothing if there is none. */
export async function showConfig(cluster: string | undefined, session: Session, isJson = false): Promise<number> {
  const { config, isAbsent } = await readOrWarn(namedCluster(cluster, session), session);
  if (config !== undefined) session.terminal.out((isJson ? spacedJson : yamlBlock)(withoutSecrets(config)));
  return exitAfterReading({ isAbsent }, session);
}

interface EffectiveOptions {
  readonly cluster: string | undefined;
  /** If undefined, the leader. */
  readonly member: string | undefined;
  readonly isJson: boolean;
}

/** Prints the effective configuration of one member, with the source of each value. */
export async function showEffective(
  { cluster: given, member: named, isJson }: EffectiveOptions,
  session: Session,
): Promise<number> {
  const cluster = namedCluster(given, session);
  const { view } = await readExisting(cluster, session);
  const names = memberNames(view.members) || 'none';
  const member = view.members.find(({ name }) => name === (named ?? view.leader?.name));
  if (member === undefined)
    throw new Refusal(
      named === undefined
        ? CTL_ERRORS.noLeaderToAsk({ names })
        : CTL_ERRORS.noSuchMember({ cluster, name: named, names }),
    );
  if (member.data.kornak === undefined) throw new Refusal(CTL_ERRORS.notKornak({ name: member.name }));
  const { reply, body: values } = await callAgent(session, member, 'GET /kornak/config', { budgetMs: BUDGET_MS });
  if (values === undefined) throw failedRequest(member.name, reply);
  const lines = values.map(
    ({ key, value = null, source }) => `${`${key}: ${spacedJson(value)}`.padEnd(VALUE_WIDTH)} # ${source}`,
  );
  session.terminal.out(isJson ? spacedJson(values) : lines.join('\n'));
  return 0;
}
