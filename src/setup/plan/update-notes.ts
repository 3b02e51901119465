// What a plan says about the updates and reboots that happen without an operator.
import { hostsWith } from '../cluster-file/cluster-spec.ts';
import type { ObservedHost } from '../observe/facts.ts';
import { WINDOW_TIMER_FILE } from '../render/window-files.ts';
import { type Stage, stepsOf } from './step.ts';

export function* updateNotes(hosts: readonly ObservedHost[], stages: readonly Stage[]): Generator<string> {
  const rebooting = hosts.flatMap(({ name, facts }) => (facts.rebootsUnattended === true ? name : [])).join(', ');
  if (rebooting !== '')
    yield `unattended-upgrades on ${rebooting} has Automatic-Reboot on, which can reboot all hosts at once. Turn it off in /etc/apt/apt.conf.d; updates.window in the cluster file reboots one at a time.`;
  const change = stepsOf(stages)
    .flatMap((step) => (step.kind === 'files' ? step.changes : []))
    .filter(({ path }) => path === WINDOW_TIMER_FILE);
  const kept = hostsWith('database', hosts).filter(({ facts }) => facts.files.has(WINDOW_TIMER_FILE));
  const hasWindow = change.some(({ after }) => after !== undefined) || kept.length > change.length;
  const agentless = hosts.flatMap(({ name, roles }) => (roles.includes('database') ? [] : name)).join(', ');
  if (hasWindow && agentless !== '')
    yield `The maintenance window skips ${agentless}, where no agent runs. Use "kornakctl setup update --all" for that.`;
}
