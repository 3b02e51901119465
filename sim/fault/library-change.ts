// Invariant I12: the primary moves to a host with another collation library.
import { Convergence } from '../check/convergence.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { SimMember } from '../cluster/member.ts';
import { type Catalogs, SimGate } from '../database/collation-gate.ts';
import { cutAt } from '../database/wal.ts';
import type { LibraryChange, Options } from '../options.ts';
import { withOnlyPlannedWork } from './planned-work.ts';

const POLL_MS = 20;
const SETTLE_MS = 15_000;
const WATCH_MS = 60_000;

/** A synchronous cluster of three with no other fault. Both replicas have the new library. */
export function withLibraryChange(options: Options, libraryChange: LibraryChange): Options {
  const { plannedWork: _, ...calm } = withOnlyPlannedWork(options, 'switchover');
  return { ...calm, libraryChange, faultyMs: 130_000 };
}

/** The end of the WAL becomes unreadable in the restart before the promotion. */
function loseWalAtRestart({ host }: SimMember, gate: SimGate): void {
  const noteStart = gate.noteStart.bind(gate);
  gate.noteStart = () => {
    const { files } = host.disk;
    if (files !== undefined) files.log = cutAt(files.log, files.log.lsn - 1);
    gate.noteStart = noteStart;
    noteStart();
  };
}

function watchWorkers(cluster: Cluster, gates: ReadonlyMap<SimMember, SimGate>, catalogs: Catalogs): void {
  for (const [{ name, host }, { library, areWorkersStopped }] of gates) {
    const mayWrite = host.server?.role === 'primary' && host.server.phase === 'up' && !areWorkersStopped;
    if (mayWrite && catalogs.hasTextIndex && library !== catalogs.recorded)
      return cluster.checker.fail('I12', `a subscription on ${name} can write to an index in another sort order`);
  }
  cluster.agenda.after(POLL_MS, () => watchWorkers(cluster, gates, catalogs));
}

function checkOpen({ checker }: Cluster, gate: SimGate | undefined, catalogs: Catalogs): void {
  checker.tally.disturbances += 1;
  if (gate?.library !== catalogs.recorded) checker.fail('I12', 'no primary has opened');
  else if (gate.areWorkersStopped) checker.fail('I12', 'the subscriptions have not resumed');
  else if (gate.wasClosed && !catalogs.hasTextIndex)
    checker.fail('I12', 'the primary was closed with nothing to rebuild');
}

function change(cluster: Cluster, leader: SimMember, kind: LibraryChange): void {
  const { agenda, members, ledger, operator } = cluster;
  const isPlanned = kind === 'switchover' || kind === 'lost-wal';
  const catalogs = { recorded: 'old', hasTextIndex: isPlanned };
  const gates = new Map(
    members.map((each) => [each, new SimGate(each.host, catalogs, each === leader ? 'old' : 'new')]),
  );
  for (const [{ host }, gate] of gates) host.collations = gate;
  watchWorkers(cluster, gates, catalogs);
  agenda.after(SETTLE_MS, () => {
    const voter = [...gates].find(([{ name }]) => name === ledger.sync.voters[0]);
    if (voter === undefined) return cluster.checker.fail('I12', 'there is no synchronous standby');
    if (kind === 'late-index') catalogs.hasTextIndex = true;
    if (kind === 'lost-wal') loseWalAtRestart(...voter);
    if (isPlanned) operator.switchoverTo(voter[0].name);
    else cluster.crash(leader);
    agenda.after(WATCH_MS, () => {
      const successor = cluster.leader();
      if (successor === leader && kind !== 'lost-wal') return cluster.checker.fail('I12', 'the primary has not moved');
      checkOpen(cluster, successor && gates.get(successor), catalogs);
    });
  });
}

/** Happens once, when the cluster is healthy. */
export function changeLibrary(cluster: Cluster, convergence = new Convergence(cluster)): void {
  const kind = cluster.options.libraryChange;
  if (kind === undefined) return;
  cluster.agenda.after(1_000, () => {
    const leader = cluster.leader();
    if (leader === undefined || convergence.problem() !== undefined) changeLibrary(cluster, convergence);
    else change(cluster, leader, kind);
  });
}
