// What the HA loop must do for the collation gate. Subscriptions and scheduled jobs run in background workers, which pg_hba.conf does not
// stop, and which only a restart turns off and on (docs/adr/0070-collation-changes.md).

/** check: a promotion must wait for the adapter's check. The others need a restart, which the adapter gives the right settings. */
export type GateStep = 'check' | 'stopWorkers' | 'startWorkers';

export interface GateState {
  /** elected: a standby that holds the leader lock. */
  readonly role: 'primary' | 'elected' | 'standby';
  readonly needsReindex: boolean;
  /** WAL or catalogs that have not been read yet could change `needsReindex`. */
  readonly isUncertain: boolean;
  readonly areWorkersStopped: boolean;
}

/** A standby's step applies once it is elected, which the HA loop knows before the adapter does. */
export function gateStep({ role, needsReindex, isUncertain, areWorkersStopped }: GateState): GateStep | undefined {
  if (role === 'standby') return areWorkersStopped ? 'startWorkers' : needsReindex || isUncertain ? 'check' : undefined;
  if (needsReindex && areWorkersStopped) return undefined;
  if (role === 'elected' && isUncertain) return 'check';
  if (needsReindex) return 'stopWorkers';
  return role === 'primary' && areWorkersStopped ? 'startWorkers' : undefined;
}
