// The steps that only an update has.
import type { Role } from '../cluster-file/cluster-spec.ts';
import { type Unit, UNITS } from '../render/layout.ts';

export type UpdateAction =
  | { readonly kind: 'checkPackages'; readonly packages: readonly string[] }
  | { readonly kind: 'download'; readonly packages: readonly string[] }
  | { readonly kind: 'markReboot' }
  /** The cluster must be able to serve its clients while the host's `stopped` services are down. */
  | { readonly kind: 'checkWithout'; readonly stopped: readonly Role[]; readonly mayLead: boolean }
  | { readonly kind: 'moveEtcdLeader' }
  | { readonly kind: 'restartMember' }
  | { readonly kind: 'reboot' }
  /** `units` must be active, and those that were `renewed` must run the installed programs. */
  | { readonly kind: 'waitServices'; readonly units: readonly Unit[]; readonly renewed: readonly Unit[] };

export const UPDATE_TITLES: Readonly<Record<UpdateAction['kind'], () => string>> = {
  checkPackages: () => 'check that apt would change nothing else',
  download: () => 'download the new packages',
  markReboot: () => 'record that a reboot is due',
  checkWithout: () => 'check that the cluster can do without it',
  moveEtcdLeader: () => "if it is etcd's leader, move the leadership to another member",
  restartMember: () => `restart ${UNITS.agent} and PostgreSQL`,
  reboot: () => 'reboot',
  waitServices: () => 'wait until its services are ready',
};
