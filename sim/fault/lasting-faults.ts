// The faults of a bad machine. Those that an operator can take back return a function that does so.
import type { Cluster } from '../cluster/cluster.ts';
import type { SimMember } from '../cluster/member.ts';
import type { ClusterFiles, Defect } from '../database/disk.ts';
import type { Rejection } from '../database/session-faults.ts';
import type { PgServer } from '../database/world.ts';
import type { Chance } from '../time/chance.ts';
import { damage } from './damaged-wal.ts';
import { type BAD_MACHINE_FAULTS, type LastingFault, MACHINE_FAULTS } from './kinds.ts';
import { strike, type Undo } from './strike.ts';

const FOREVER_MS = 24 * 3_600_000;
const SLOW_LINK_MS = 400;
const COMMIT_BYTES = 200;

export function ignore(): void {}

export interface Scene {
  readonly cluster: Cluster;
  readonly chance: Chance;
  readonly victim: SimMember;
}

type Strike = (scene: Scene) => Undo | void;

function crashBackend({ victim }: Scene): void {
  const { server } = victim.host;
  if (server === undefined) return;
  server.kill();
  server.files.exitedAfterCrash = true;
}

function crashAgainAndAgain(scene: Scene): void {
  if (scene.victim.host.server?.phase === 'up') crashBackend(scene);
  scene.cluster.agenda.after(scene.chance.between(2_000, 15_000), () => crashAgainAndAgain(scene));
}

function reboot({ cluster, chance, victim }: Scene): void {
  cluster.crash(victim);
  cluster.agenda.after(chance.between(2_000, 20_000), () => cluster.boot(victim));
}

function damageWal(scene: Scene): void {
  const leader = scene.cluster.leader();
  if (leader === undefined) return;
  crashBackend(scene);
  damage({ ...scene, leader }, scene.victim);
}

function withFiles(change: (files: ClusterFiles) => void): Strike {
  return ({ victim }) => {
    if (victim.host.disk.files !== undefined) change(victim.host.disk.files);
  };
}

function withDefect(defect: Defect): Strike {
  return ({ victim: { host } }) => {
    host.disk.defects.add(defect);
    return () => {
      host.disk.defects.delete(defect);
      if (host.server !== undefined) host.server.rejection = undefined;
    };
  };
}

function failSessions(kind: Rejection['kind']): Strike {
  return ({ chance, victim: { host, machine } }) => {
    const { server } = host;
    if (server === undefined) return undefined;
    server.rejection = { kind, isTotal: chance.happens(0.5), sinceMs: machine.bootMs() };
    return () => void (server.rejection = undefined);
  };
}

/** A server would start on what is left, and report no error. After a start, the old directory can no longer be put back. */
function deleteDatabase({ cluster, victim: { host } }: Scene): Undo {
  const { server } = host;
  if (server === undefined) return undefined;
  const { files, startedAtMs } = server;
  files.lacksDatabase = true;
  server.hasLostDatabase = server.role === 'primary';
  cluster.checker.replaced(host);
  return () => {
    if ((host.server?.startedAtMs ?? startedAtMs) === startedAtMs) files.lacksDatabase = undefined;
  };
}

/** The server keeps the files that it has open, and the directory gets what `left` returns. The undo needs that to be still there. */
function changeFiles(
  { cluster, victim: { host } }: Scene,
  left: (files: ClusterFiles) => ClusterFiles | undefined,
): Undo {
  const { disk } = host;
  const { files } = disk;
  if (files === undefined || host.server === undefined) return undefined;
  const changed = left(files);
  disk.files = changed;
  host.server.noteFileChange();
  cluster.checker.replaced(host);
  return () => {
    if (disk.files === changed && disk.unfinished === undefined) disk.files = files;
  };
}

/** The current WAL segment is gone. New backends of a primary create it again, while its WAL senders still read the old file. */
function garble(server: PgServer | undefined): void {
  if (server?.role === 'primary') server.garblesFrom ??= server.log();
}

/** An older base backup without its WAL is unpacked. */
function replaceFiles(scene: Scene): Undo {
  const { server } = scene.victim.host;
  garble(server);
  // A busy primary commits before its agent can react.
  if (scene.chance.happens(0.5)) server?.commit(COMMIT_BYTES, ignore, ignore);
  return changeFiles(scene, (files) => ({
    ...files,
    log: files.checkpoint,
    backupLabel: true,
    isIncomplete: true,
    slots: new Map(),
  }));
}

const STRIKES: Readonly<Record<(typeof BAD_MACHINE_FAULTS)[number], Strike>> = {
  reboot,
  'agent-restart': ({ cluster, chance, victim }) => {
    cluster.killAgent(victim);
    cluster.agenda.after(chance.between(100, 4_000), () => cluster.startAgent(victim));
  },
  'backend-crash': crashBackend,
  'crash-loop': crashAgainAndAgain,
  'guard-kill': ({ cluster, victim }) => cluster.killGuard(victim),
  'guard-freeze': ({ victim }) => victim.guard.process.stop(),
  'replay-stops': ({ victim: { host } }) => {
    if (host.server?.role === 'standby') host.server.stallReplay(FOREVER_MS);
  },
  'wal-removed': withFiles((files) => (files.walFrom = files.log.lsn)),
  'wal-damaged': damageWal,
  'wal-deleted': ({ victim }) => garble(victim.host.server),
  'wal-check-fails': withFiles((files) => (files.failsWalCheck = true)),
  'link-loses-wal': ({ cluster, victim }) => void cluster.network.walDelaysMs.set(victim.name, Infinity),
  'link-slow': ({ cluster, victim }) => void cluster.network.walDelaysMs.set(victim.name, SLOW_LINK_MS),
  'grant-disk-slow': ({ chance, victim }) => void (victim.grants.slowMs = chance.between(200, 6_000)),
  'disk-lost': ({ cluster, victim }) => cluster.emptyDisk(victim),
  'foreign-data': ({ cluster, victim }) => cluster.giveForeignData(victim),
  'page-damage': withFiles((files) => (files.pageDamage = 'found')),
  'rewind-blocked': withFiles((files) => (files.blocksRewind = true)),
  'lock-table-full': failSessions('lockTable'),
  'shared-memory-lost': failSessions('sharedMemory'),
  'catalog-damaged': failSessions('sharedCatalog'),
  'files-deleted': (scene) =>
    changeFiles(scene, (files) => (scene.chance.next() < 0.25 ? undefined : { ...files, isIncomplete: true })),
  'database-deleted': deleteDatabase,
  'files-replaced': replaceFiles,
  unreadable: withDefect('unreadable'),
  'start-fails': withDefect('start-fails'),
  'promotion-fails': withDefect('promotion-fails'),
  'refuses-remote': withDefect('refuses-remote'),
  'refuses-all': withDefect('refuses-all'),
};

function isMachineFault(fault: LastingFault): fault is (typeof MACHINE_FAULTS)[number] {
  return MACHINE_FAULTS.some((each) => each === fault);
}

export function strikeForGood(fault: LastingFault, scene: Scene): Undo {
  return isMachineFault(fault) ? strike(fault, scene) : (STRIKES[fault](scene) ?? undefined);
}
