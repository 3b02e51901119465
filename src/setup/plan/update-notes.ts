// What a plan says about the updates and reboots that happen without an operator.
import { ownVersion } from '../../client/own-version.ts';
import { type ClusterSpec, type Host, hostsWith } from '../cluster-file/cluster-spec.ts';
import type { ObservedHost } from '../observe/facts.ts';
import { newerKornak } from '../observe/versions.ts';

export function* updateNotes(hosts: readonly ObservedHost[], spec: ClusterSpec): Generator<string> {
  const rebooting = hosts.flatMap(({ name, facts }) => (facts.rebootsUnattended === true ? name : [])).join(', ');
  if (rebooting !== '')
    yield `unattended-upgrades on ${rebooting} has Automatic-Reboot on, which can reboot all hosts at once. Turn it off in /etc/apt/apt.conf.d; updates.window in the cluster file reboots one at a time.`;
  const newer = newerKornak(hosts);
  if (newer !== undefined)
    yield `Kornak on ${newer.host} is newer than this kornakctl (${ownVersion()}), whose files may lack newer settings. Update kornakctl before you apply.`;
  if (spec.window !== undefined) yield* windowNotes(hosts, spec.hosts);
}

function* windowNotes(hosts: readonly ObservedHost[], all: readonly Host[]): Generator<string> {
  const names = (some: readonly Host[]): string => some.map(({ name }) => name).join(', ');
  const agentless = names(all.filter(({ roles }) => !roles.includes('database')));
  if (agentless !== '')
    yield `The maintenance window skips ${agentless}, where no agent runs. Use "kornakctl setup update --all" for that.`;
  const nodes = hostsWith('database', hosts);
  const only = names(nodes.filter(({ roles }) => roles.some((role) => hostsWith(role, all).length === 1)));
  if (only !== '')
    yield `The maintenance window skips ${only} whenever it must reboot, because no other host can take its place. Use "kornakctl setup update --all --allow-downtime" then.`;
}
