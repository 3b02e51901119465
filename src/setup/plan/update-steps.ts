// The steps that only an update has.
import type { Caution } from '../../client/planned-work/findings.ts';
import type { Role } from '../cluster-file/cluster-spec.ts';
import { type Unit, UNITS } from '../render/layout.ts';

export interface HostCheck {
  readonly caution: Caution;
  /** The cluster must be able to serve its clients while these services of the host are down. */
  readonly stopped: readonly Role[];
  readonly mayLead: boolean;
  /** The packages of its running PostgreSQL have been replaced. */
  readonly isOutdated?: boolean;
  /** Its own member must be running too. */
  readonly awaitsMember?: boolean;
}

export type UpdateAction =
  | { readonly kind: 'checkPackages'; readonly packages: readonly string[] }
  | { readonly kind: 'download'; readonly packages: readonly string[] }
  | { readonly kind: 'markReboot' }
  | ({ readonly kind: 'checkWithout' } & HostCheck)
  | ({ readonly kind: 'leaveSync' } & HostCheck)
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
  leaveSync: () => 'if it is a synchronous standby, let another replica take its place',
  moveEtcdLeader: () => "if it is etcd's leader, move the leadership to another member",
  restartMember: () => `restart ${UNITS.agent} and PostgreSQL`,
  reboot: () => 'reboot',
  waitServices: () => 'wait until its services are ready',
};
