// A host that keeps its name and its data, but has a new address.
import { type Host, isSameHost } from '../cluster-file/cluster-spec.ts';
import { UNITS } from '../render/layout.ts';
import type { HostModel } from './host-model.ts';
import type { Step } from './step.ts';

/**
 * Stops the services that were started with the address of `old`. Behind the other hosts' firewalls they still wait for etcd, and the
 * agent would exit once it is admitted. Empty if an earlier run has already written the host's files.
 */
export function stopAtOldAddress(model: HostModel, old: Host): readonly Step[] {
  if (model.facts.manifest?.hosts.some((each) => isSameHost(each, old)) !== true) return [];
  // The member does not leave the cluster, so the agent is stopped like any other unit.
  return [UNITS.router, UNITS.agent].flatMap((unit) => model.stop(unit).map(() => model.step({ kind: 'stop', unit })));
}
