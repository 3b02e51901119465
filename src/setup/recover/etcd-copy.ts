// Reads and rebuilds etcd's data without a quorum. Only a scratch copy is ever forced, in an etcd that listens on private sockets.
import { dirname } from 'node:path';
import { z } from 'zod';
import { decodeCluster } from '../../core/layout/decode-cluster.ts';
import type { Keys } from '../../core/layout/keys.ts';
import type { ClusterView } from '../../core/model/cluster.ts';
import { shellCommand, shellQuote } from '../../system/shell-quote.ts';
import type { Host } from '../cluster-file/cluster-spec.ts';
import { PATHS, peerUrl } from '../render/layout.ts';
import { jsonOf } from '../observe/live-cluster.ts';
import { printText } from '../remote/shell.ts';

const SCRATCH_S = 600;
const START_S = 60;
export const ETCD_COPY_MS = SCRATCH_S * 1000;

const BASE64 = z.string().transform((text) => Buffer.from(text, 'base64').toString());
const RANGE = z.object({
  header: z.object({ revision: z.number() }),
  kvs: z.array(z.object({ key: BASE64, value: BASE64.optional(), mod_revision: z.number() })).default([]),
});

export interface Rebuild {
  readonly id: string;
  readonly host: Host;
  /** False starts without any key. */
  readonly keepsKeys: boolean;
  readonly deletedPrefixes: readonly string[];
  readonly puts: Readonly<Record<string, string>>;
}

/** Defines `ctl`, and `serves`, which fails if etcd cannot open the data. A slow start is an error: it says nothing about the data. */
function scratchScript(dataDir: string, keepsKeys: boolean): string {
  const parent = dirname(dataDir);
  const flags = [
    '--name=scratch --data-dir=data --force-new-cluster --initial-cluster=scratch=unix://localhost:2380',
    '--listen-client-urls=unix://localhost:2379 --advertise-client-urls=unix://localhost:2379',
    '--listen-peer-urls=unix://localhost:2380 --initial-advertise-peer-urls=unix://localhost:2380',
    `--heartbeat-interval=20 --election-timeout=200 --quota-backend-bytes=${8 * 2 ** 30}`,
  ];
  return `export ETCDCTL_API=3; [ -d ${parent} ] || install -d -m 700 -o etcd -g etcd ${parent}
    find ${parent} -maxdepth 1 -name 'scratch.*' -mmin +${SCRATCH_S / 60} -exec rm -r {} +
    scratch=$(mktemp -d ${parent}/scratch.XXXXXX); cd "$scratch"
    trap 'kill $(jobs -p) 2>/dev/null || :; wait; rm -rf "$scratch"' EXIT
    ${keepsKeys ? `cp -r --sparse=always "$source/." data` : ''}
    timeout -k 5 ${SCRATCH_S} etcd ${flags.join(' ')} >log 2>&1 & pid=$!
    ctl() { etcdctl --endpoints=unix://localhost:2379 --command-timeout=60s "$@"; }
    serves() {
      while kill -0 $pid 2>/dev/null; do
        [ ! -S localhost:2379 ] || ! ctl --command-timeout=2s alarm list >alarms 2>/dev/null || { ! grep -q CORRUPT alarms; return; }
        [ $SECONDS -lt $1 ] || { echo 'a copy of etcd did not start' >&2; exit 1; }
        sleep 0.1
      done
      if grep -i 'no space left' log >&2; then exit 1; fi
      return 1
    }`;
}

/** An interrupted exchange of the directories leaves only the new one. */
function sourceScript(dataDir: string): string {
  return `source=${dataDir}; [ -e $source ] || source=${dataDir}.new`;
}

/** Prints nothing if the data is missing or damaged. */
export function readCopyScript({ prefix }: Keys, dataDir: string = PATHS.etcdData): string {
  return `${sourceScript(dataDir)}; compgen -G "$source/member/wal/*.wal" >/dev/null || exit 0
    ${scratchScript(dataDir, true)}
    serves $((SECONDS + ${START_S})) || exit 0
    ctl get --prefix --write-out=json ${shellQuote(prefix)} || ! kill -0 $pid`;
}

/** Undefined unless the copy knows the cluster. */
export function parseCopy(output: string, keys: Keys): ClusterView | undefined {
  const range = RANGE.safeParse(jsonOf(output)).data;
  if (range === undefined) return undefined;
  const stored = range.kvs.map(({ key, value = '', mod_revision: modRevision }) => ({
    key,
    value,
    modRevision,
    leaseId: undefined,
  }));
  const view = decodeCluster(stored, range.header.revision, keys);
  return view.term.value === undefined ? undefined : view;
}

export function keptPath(path: string, id: string): string {
  return `${path}.before-recovery-${id}`;
}

/** Restoring a snapshot with a new token changes the cluster id, so the old members cannot talk to the result. etcd must be stopped. */
export function rebuildScript(rebuild: Rebuild, dataDir: string = PATHS.etcdData): string {
  const { id, host, keepsKeys, deletedPrefixes, puts } = rebuild;
  const identity = shellCommand(
    `--name=${host.name}`,
    `--initial-cluster=${host.name}=${peerUrl(host.address)}`,
    `--initial-advertise-peer-urls=${peerUrl(host.address)}`,
    `--initial-cluster-token=recovery-${id}`,
  );
  return [
    sourceScript(dataDir),
    scratchScript(dataDir, keepsKeys),
    `serves $((SECONDS + ${START_S})) || { tail -n 5 log >&2; exit 1; }`,
    '[ ! -s alarms ] || ctl alarm disarm',
    'leases=$(ctl lease list | tail -n +2)',
    // A lease may expire before its turn.
    'for lease in $leases; do ctl lease revoke $lease 2>error || grep "not found" error; done',
    ...deletedPrefixes.map((prefix) => shellCommand('ctl', 'del', '--prefix', prefix)),
    ...Object.entries(puts).map(([key, value]) => `${printText(value)} | ctl put ${shellQuote(key)}`),
    'ctl snapshot save snapshot.db',
    // etcd 3.6 has this command only in etcdutl, which 3.4 lacks.
    `$(command -v etcdutl || echo etcdctl) snapshot restore snapshot.db --data-dir=new ${identity}`,
    `chown -R --reference=${dirname(dataDir)} new; chmod 700 new; find new -exec sync {} +`,
    `rm -rf ${dataDir}.new; mv -T new ${dataDir}.new`,
    `[ ! -e ${dataDir} ] || mv -T ${dataDir} ${keptPath(dataDir, id)}`,
    `mv -T ${dataDir}.new ${dataDir}; sync ${dirname(dataDir)}`,
  ].join('\n');
}
