// The requests of backup operations, and the feature host's memory, with a large archive or with many files.
import { readFile, writeFile } from 'node:fs/promises';
import { bootstrapWithBackups } from '../../lab/backup/repository.ts';
import { StandInBucket } from '../../lab/backup/stand-in-bucket.ts';
import { selfSigned } from '../../src/features/backup/operations/certificate.ts';
import type { Member } from '../../src/local/cluster/member.ts';
import { DEBIAN_BIN_DIR } from '../../src/local/cluster/product.ts';
import { AS_POSTGRES } from '../../src/local/process/postgres-account.ts';
import { runChecked } from '../../src/local/process/run.ts';
import { until } from '../../src/local/wait.ts';
import { BenchCluster } from '../cluster.ts';
import { pidsWith } from '../cost/process-cost.ts';
import { type GrowthParts, record, type Trial } from './trial.ts';

const SEGMENTS = { unit: 'segments', sizes: [200_000, 2_000_000] };
/** An hour of WAL, at two million segments in two weeks. */
const RECENT_SEGMENTS = 6_000;
const PATIENCE_MS = 40_000;
const SLOW = { timeoutMs: 1_800_000 };
const POSITION = `select ('x' || left(pg_walfile_name(lsn), 8))::bit(32)::int as timeline,
  floor((lsn - '0/0') / 2 ^ 24) as segment from pg_current_wal_lsn() as lsn`;
const PLAN = ['restore', '--latest', '--dry-run'];

export const BACKUP_GROWTH_PARTS: GrowthParts = {
  archive: { ...SEGMENTS, measure: (trial) => withArchive(trial, measureArchive) },
  'archive-verify': { ...SEGMENTS, measure: (trial) => withArchive(trial, (rig) => step(rig, ['backup', 'verify'])) },
  'backup-files': { unit: 'files', sizes: [100_000, 1_000_000], measure: measureFiles },
};

interface Rig {
  readonly trial: Trial;
  readonly member: Member;
  readonly bucket?: StandInBucket;
}

async function measureArchive(rig: Required<Rig>, oldLabel: string): Promise<void> {
  await step(rig, ['backup', 'list']);
  await step(rig, ['backup', 'create']);
  await step(rig, ['backup', 'expire']);
  await step(rig, PLAN, 'restore plan, new backup');
  await step(rig, [...PLAN, '--backup', oldLabel], 'restore plan, backup before the whole archive');
  await step(rig, ['backup', 'drill']);
  await skipTo(rig, rig.trial.size + RECENT_SEGMENTS);
  await step(rig, PLAN, `restore plan, backup ${RECENT_SEGMENTS} segments ago`);
  await kornakctl(rig.member, ['backup', 'create']);
  await step(rig, ['restore', '--latest', '--force'], 'restore');
}

/** Empty files stand in for relations. */
function measureFiles(trial: Trial): Promise<void> {
  return withMember(async (member) => {
    await start(member);
    const create = `mkdir "$0" && cd "$0" && seq ${trial.size} | xargs touch`;
    await runChecked([...AS_POSTGRES, 'sh', '-c', create, `${member.dataDir}/stand-ins`], SLOW);
    for (const command of ['create', 'list', 'verify', 'drill', 'expire'])
      await step({ trial, member }, ['backup', command]);
  });
}

async function withMember(work: (member: Member) => Promise<void>): Promise<void> {
  const cluster = await BenchCluster.prepare({ product: 'kornak', mode: 'off', members: 1, etcdMembers: 1 });
  try {
    await bootstrapWithBackups(cluster, { retention: { full: 9 } });
    await work(cluster.member('n1'));
  } catch (error) {
    process.stderr.write(await cluster.lastWords());
    throw error;
  } finally {
    await cluster.stop();
  }
}

/** Two real backups, with the made-up segments between them. */
function withArchive(trial: Trial, work: (rig: Required<Rig>, oldLabel: string) => Promise<void>): Promise<void> {
  return withMember(async (member) => {
    const bucket = await StandInBucket.start(member.dir, await selfSigned('localhost', 'localhost'));
    const rig = { trial, member, bucket };
    try {
      await member.edit({ kornak: { backup: { program: bucket.program } } });
      await start(member);
      const { label } = JSON.parse(await kornakctl(member, ['backup', 'create', '--json'])) as { label: string };
      await skipTo(rig, trial.size);
      await kornakctl(member, ['backup', 'create']);
      await work(rig, label);
    } finally {
      bucket.stop();
    }
  });
}

async function start(member: Member): Promise<void> {
  member.start();
  const isReady = async (): Promise<boolean> => {
    const { json } = await member.api('/kornak/backup/status');
    return Boolean(json['archive']) && (await member.api('/kornak/backup/backups')).status === 200;
  };
  await until('backups are ready', isReady, PATIENCE_MS);
}

/** Continues the WAL at this segment, as if all before it had been archived. */
async function skipTo({ member, bucket }: Required<Rig>, segment: number): Promise<void> {
  const [row] = await member.sql(POSITION);
  const name = bucket.pretend(segment, { timeline: Number(row?.['timeline']), first: Number(row?.['segment']) });
  member.signal('SIGTERM');
  await member.exited(PATIENCE_MS);
  // pg_resetwal records wal_level = minimal, with which no standby starts. A start as a primary corrects that.
  const script =
    'rm -f "$1/standby.signal" && "$0/pg_resetwal" -l $2 "$1" && "$0/postgres" --single -D "$1" </dev/null';
  await runChecked([...AS_POSTGRES, 'sh', '-c', script, DEBIAN_BIN_DIR, member.dataDir, name]);
  await start(member);
}

function kornakctl(member: Member, args: readonly string[]): Promise<string> {
  return runChecked(member.product.ctl(member.file, ...args), SLOW);
}

/** Fails if the feature host dies meanwhile. */
async function step({ trial, member, bucket }: Rig, args: readonly string[], name = args.join(' ')): Promise<void> {
  const [pid] = await pidsWith('features.js', member.dataDir);
  // Resets the peak of the resident memory.
  await writeFile(`/proc/${pid}/clear_refs`, '5');
  bucket?.requests.splice(0);
  const startMs = performance.now();
  await kornakctl(member, args);
  const tookMs = performance.now() - startMs;
  const hostPeakMiB = Number(/^VmHWM:\s+(\d+)/m.exec(await readFile(`/proc/${pid}/status`, 'utf8'))?.[1]) / 1024;
  record(trial, name, { tookMs, hostPeakMiB, ...(bucket && requestCounts(bucket.requests)) });
}

/** Kornak reads through `repo-ls` and `repo-get`. What `info` and the other commands request is up to pgBackRest. */
function requestCounts(commands: readonly string[]): Readonly<Record<string, number>> {
  const ownBefore = (end: number): number => commands.slice(0, end).filter((it) => it.startsWith('repo-')).length;
  return {
    requests: ownBefore(commands.length),
    ...(commands.includes('backup') && { requestsBeforeCopy: ownBefore(commands.indexOf('backup')) }),
    infoRequests: commands.filter((command) => command === 'info').length,
  };
}
