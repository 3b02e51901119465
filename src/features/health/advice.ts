// What to do about a symptom. Doctor, the notifications and the dashboard all take it from here.
import { shellCommand } from '../../system/shell-quote.ts';
import { type ConditionName, CONDITIONS } from './catalog.ts';
import type { Fix } from './condition.ts';
import { ctl, sentence } from './fixes.ts';

/** Leaves room for the rest of a message within Telegram's 4096 characters. */
const HINT_LENGTH_MAX = 700;

/** A quoted command that takes the name of a cluster next, but has none. */
const WITHOUT_CLUSTER =
  /"kornakctl (?:backup [a-z]+|bootstrap|edit-config|events|explain|failover|list|recover|release-reserve|restore|resume)(?="| -)/g;

/** A fix can be the finished hint of a member's agent, which leaves out the cluster. A pasted failover would then act on the default one. */
function withCluster(hint: string, cluster: string): string {
  return hint.replaceAll(WITHOUT_CLUSTER, (command) => `${command} ${shellCommand(cluster)}`);
}

export function adviceFor(alert: ConditionName, symptom: Fix, cluster: string): Required<Fix> {
  const { fix = sentence(CONDITIONS[alert].hint), commands = [ctl('alerts', 'runbook', alert)] } = symptom;
  return { fix: withCluster(fix, cluster), commands };
}

/**
 * The same advice as one line for a notification. Undefined if the condition's hint says it all. A text that is too long is left
 * to doctor, because a command that is cut off could do something else.
 */
export function adviceText(alert: ConditionName, symptom: Fix, cluster: string): string | undefined {
  const { commands = [] } = symptom;
  if (symptom.fix === undefined && commands.length === 0) return undefined;
  const { fix } = adviceFor(alert, symptom, cluster);
  const quoted = commands.map((command) => `"${command}"`).filter((command) => !fix.includes(command));
  const complete =
    quoted.length === 0 ? fix : `${fix} ${quoted.length === 1 ? 'Command' : 'Commands'}: ${quoted.join(', ')}`;
  const shorter = `${fix} "${ctl('doctor', cluster)}" prints the commands.`;
  return (
    [complete, shorter].find(({ length }) => length <= HINT_LENGTH_MAX) ??
    `Run "${ctl('doctor', cluster)}" for the fix.`
  );
}
