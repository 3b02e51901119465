import { yamlBlock } from '../../../config/yaml/yaml-text.ts';
import { spacedJson } from '../../../core/layout/compact-json.ts';
import { withoutSecrets } from '../../../core/settings/hidden-secrets.ts';
import { callMember, notDone } from '../../cluster/call-member.ts';
import { listedAnswer } from '../../cluster/listed-answer.ts';
import { namedCluster } from '../../cluster/named-cluster.ts';
import { Refusal } from '../../../system/refusal.ts';
import type { Session } from '../../session.ts';

const BUDGET_MS = 15_000;
const VALUE_WIDTH = 72;

/** Prints the dynamic configuration; nothing where there is none. */
export async function showConfig(cluster: string | undefined, session: Session, isJson = false): Promise<number> {
  const { config } = await session.dcs.read(namedCluster(cluster, session));
  if (config !== undefined) session.terminal.out((isJson ? spacedJson : yamlBlock)(withoutSecrets(config)));
  return 0;
}

interface EffectiveOptions {
  readonly cluster: string | undefined;
  /** undefined: the leader. */
  readonly member: string | undefined;
  readonly isJson: boolean;
}

/** Prints what is in force on one member, a line for each value with its source behind it. */
export async function showEffective(
  { cluster, member: named, isJson }: EffectiveOptions,
  session: Session,
): Promise<number> {
  const { view } = await session.dcs.read(namedCluster(cluster, session));
  const member = view.members.find(({ name }) => name === (named ?? view.leader?.name));
  if (member === undefined)
    throw new Refusal(
      `--member must name one of the members: ${view.members.map(({ name }) => name).join(', ') || 'there are none'}`,
    );
  if (member.data.kornak === undefined) throw new Refusal(`${member.name} does not run Kornak, and cannot tell`);
  const reply = await callMember(member, { method: 'GET', path: '/kornak/config', budgetMs: BUDGET_MS }, session);
  const values = listedAnswer(reply);
  if (values === undefined) throw new Refusal(`${member.name} does not tell its configuration: ${notDone(reply)}`);
  const lines = values.map(
    ({ key, value, source }) => `${`${String(key)}: ${spacedJson(value)}`.padEnd(VALUE_WIDTH)} # ${String(source)}`,
  );
  session.terminal.out(isJson ? spacedJson(values) : lines.join('\n'));
  return 0;
}
