// The kinds of long operations, and which of them exclude each other. A failover and an agent's stop are not operations, and nothing
// excludes `pause`, so nothing here can delay them.

const OPERATION_KINDS = [
  'backup',
  'verify',
  'expire',
  'keep',
  'drill',
  'clone',
  'restore',
  'undo',
  'inspect',
  'table restore',
  'remote restore',
  'dump',
  'dump restore',
  'import',
  'switchover',
  'cluster switchover',
  'rolling restart',
  'rotation',
  'setup',
  'host update',
  'fire drill',
  'upgrade',
  'reinitialize',
  'cluster promotion',
  'cluster demotion',
  'migration',
  'pause',
  'resume',
  'edit-config',
] as const;

/** drill: of a backup. keep: a change of the backups' marks. undo: of a restore. remote restore: another cluster is reading this cluster's repository. */
export type OperationKind = (typeof OPERATION_KINDS)[number];

type Kinds = readonly OperationKind[];

const RESTORES: Kinds = ['restore', 'undo'];
const REPOSITORY_JOBS: Kinds = ['backup', 'verify', 'expire', 'keep', 'drill'];
const CLUSTER_CHANGES: Kinds = [...RESTORES, 'rolling restart', 'rotation', 'setup', 'upgrade', 'cluster switchover'];

/** No kind on the left runs together with a kind on the right, whichever starts first. */
const EXCLUSIONS: readonly (readonly [Kinds, Kinds])[] = [
  [['expire'], [...RESTORES, 'inspect', 'table restore', 'remote restore', 'drill', 'clone']],
  [REPOSITORY_JOBS, REPOSITORY_JOBS],
  [CLUSTER_CHANGES, CLUSTER_CHANGES],
  [['switchover'], ['switchover', 'rolling restart', 'rotation', 'upgrade']],
  [['cluster switchover'], ['switchover', ...REPOSITORY_JOBS]],
  [['fire drill'], ['fire drill', 'switchover', 'dump', 'dump restore', ...CLUSTER_CHANGES, ...REPOSITORY_JOBS]],
  [['import'], ['import', 'upgrade', 'fire drill', 'cluster switchover']],
  // A turn can stay unfinished for days, so it excludes no repair and no backup. It waits for those by itself.
  [['host update'], ['host update', 'fire drill', 'upgrade', 'cluster switchover']],
  [['dump'], ['dump']],
  [['dump restore'], ['dump restore']],
  [['table restore'], ['table restore', 'fire drill']],
];

/** They also restart or reconfigure members, so they do not start while a node's update is running. One that has stopped allows them. */
export const AFTER_HOST_UPDATE: Kinds = ['rolling restart', 'rotation'];

export function excludedBy(kind: OperationKind): Kinds {
  const found = EXCLUSIONS.flatMap(([left, right]) => [
    ...(left.includes(kind) ? right : []),
    ...(right.includes(kind) ? left : []),
  ]);
  return [...new Set(found)];
}

/** The kinds whose unfinished work an operation of this kind can take over. */
export function resumedBy(kind: OperationKind): readonly string[] {
  return RESTORES.includes(kind) ? RESTORES : [kind];
}
