// A synchronous cluster in which each member has its own programs and certificates, so that one can be damaged alone.
import { existsSync, readFileSync, statSync } from 'node:fs';
import { copyFile, mkdir, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { type Protection, untilProtected } from '../../../lab/cluster/protection.ts';
import { type Member, PASSWORDS } from '../../../src/local/cluster/member.ts';
import { DEBIAN_BIN_DIR, DEBIAN_MAJOR } from '../../../src/local/cluster/product.ts';
import { AS_POSTGRES } from '../../../src/local/process/postgres-account.ts';
import { killAll, liveProcesses } from '../../../src/local/process/processes.ts';
import { run, runChecked } from '../../../src/local/process/run.ts';
import { until } from '../../../src/local/wait.ts';
import { isSameProcess } from '../../../src/system/process-table.ts';
import { makeCertificates } from '../../support/certificates.ts';
import { prepareCluster, type TestCluster } from '../../support/kornak-cluster.ts';
import { type Agent, copyInto } from './agents.ts';
import { DATABASE, LOGIN } from './clients.ts';
import { type Cell, isQuorum, type Shape } from './variations.ts';

const SETUP_MS = 120_000;
/** PostgreSQL finds its libraries and shared files relative to its programs, so a copy keeps Debian's layout. */
const POSTGRES_DIRS = [`lib/postgresql/${DEBIAN_MAJOR}`, `share/postgresql/${DEBIAN_MAJOR}`] as const;
/** The server keeps creating and deleting files, which can make one pass over a directory fail. */
const SHELL_FUNCTIONS = `again() { "$@" || "$@" || "$@"; }
remove() { stat -- "$1" >/dev/null; again rm -rf -- "$@"; }`;
const SCHEMA = `create role ${LOGIN.user} login password '${LOGIN.password}';
create database ${DATABASE} owner ${LOGIN.user};
create database unused;
\\connect ${DATABASE}
set role ${LOGIN.user};
create table orders (id int primary key);
select oid from pg_database where datname in (current_database(), 'unused') order by datname;`;
const SLOW_CLONE = 'z';
const SLOW_CLONE_SETTINGS = {
  tags: { nosync: true, nofailover: true },
  postgresql: { basebackup: [{ checkpoint: 'fast' }, { 'max-rate': '32k' }] },
};
/** With these, six new segments and a checkpoint remove the WAL of a stopped standby. */
const LITTLE_WAL = { max_slot_wal_keep_size: '48MB', wal_keep_size: '16MB' };

const pathsOf = (dir: string) => ({
  agent: join(dir, 'agent'),
  usr: join(dir, 'usr'),
  postgres: join(dir, 'usr', POSTGRES_DIRS[0]),
  tls: join(dir, 'tls'),
});

export class Rig {
  readonly cluster: TestCluster;
  /** Without the member that is being cloned slowly. */
  readonly members: readonly Member[];
  readonly #agent: Agent;
  readonly #shape: Shape;
  readonly #backup: string;
  #databaseOids: readonly string[] = [];

  static async create(agent: Agent, { shape, mishap }: Cell): Promise<Rig> {
    const parameters = { wal_log_hints: 'on', ...(mishap.outrunsMember && LITTLE_WAL) };
    const cluster = await prepareCluster({
      members: [...['a', 'b', 'c'].slice(0, shape.members), ...(shape.hasSlowClone ? [SLOW_CLONE] : [])],
      // The cache of seeds is keyed by the path of initdb, which differs for each copy.
      seed: false,
      dcs: {
        synchronous_mode: isQuorum(shape) ? 'quorum' : true,
        synchronous_mode_strict: shape.isStrict,
        failsafe_mode: true,
        // As setup does if three members may be synchronous.
        kornak: { require_standby: shape.members === 3 && shape.tag !== 'nosync' },
        postgresql: { use_pg_rewind: true, parameters },
      },
      // PostgreSQL's default. The lab's own choice keeps the segments in the data directory, where mishaps would reach them.
      parameters: { dynamic_shared_memory_type: 'posix' },
      firstHbaLines: ['local all postgres peer'],
      product: () => agent.product,
      command: () => (file) => {
        const dir = dirname(file);
        const account = [...AS_POSTGRES, '--pdeathsig=TERM', 'env', `HOME=${dir}`];
        return [...account, ...agent.command(pathsOf(dir).agent), file];
      },
    });
    return new Rig(cluster, agent, shape);
  }

  private constructor(cluster: TestCluster, agent: Agent, shape: Shape) {
    this.cluster = cluster;
    this.members = cluster.members.filter(({ name }) => name !== SLOW_CLONE);
    this.#shape = shape;
    this.#agent = agent;
    this.#backup = join(cluster.dir, 'backup');
  }

  /** Starts the members, creates the application's database, and takes the backup that some mishaps unpack. */
  async start(): Promise<Protection & { readonly ca: string }> {
    const ca = await this.#install();
    const primary = await this.#startMembers();
    const server = ['-h', primary.target.host, '-p', String(primary.port)];
    const psql = [join(DEBIAN_BIN_DIR, 'psql'), '-XAtq', '-v', 'ON_ERROR_STOP=1', ...server, '-U', 'postgres'];
    const oids = await runChecked(psql, { input: SCHEMA, env: { PGPASSWORD: PASSWORDS.superuser } });
    this.#databaseOids = oids.trim().split('\n');
    const backup = ['-U', 'replicator', '-D', this.#backup, '-Ft', '-c', 'fast'];
    await runChecked([join(DEBIAN_BIN_DIR, 'pg_basebackup'), ...server, ...backup], {
      env: { PGPASSWORD: PASSWORDS.replication },
    });
    await (this.#shape.hasSlowClone ? this.#startSlowClone(primary) : this.cluster.healthy(SETUP_MS));
    if (isQuorum(this.#shape)) await this.cluster.synchronous(2, SETUP_MS);
    return { ...(await untilProtected(this.cluster, SETUP_MS)), ca };
  }

  async shell(member: Member, script: string): Promise<void> {
    const { agent, postgres, tls } = pathsOf(member.dir);
    const state = this.#agent.state.map((path) => join(member.dir, path)).filter((path) => existsSync(path));
    const env = {
      DATA: member.dataDir,
      DATABASE_OID: this.#databaseOids[0],
      UNUSED_OID: this.#databaseOids[1],
      BACKUP: this.#backup,
      TLS: tls,
      POSTGRES: postgres,
      AGENT: agent,
      AGENT_FILE: member.file,
      AGENT_STATE: state.join(' '),
    };
    await runChecked(['bash', '-euc', `cd /; ${SHELL_FUNCTIONS}\n${script}`], { env });
  }

  async damage(member: Member, { script, restartsAgent, outrunsMember }: Cell['mishap']): Promise<void> {
    await this.shell(member, script);
    if (restartsAgent) await this.restartAgent(member, 'killed');
    if (outrunsMember) await this.restartAgent(member, 'stopped', () => this.#removeWal());
  }

  async restartAgent(member: Member, how: 'killed' | 'stopped', meanwhile?: () => Promise<void>): Promise<void> {
    if (how === 'stopped') member.signal('SIGTERM');
    else
      await killAll(`the agent of ${member.name}`, () => {
        const processes = member.processes();
        return [...processes.supervisor, ...processes.agent];
      });
    await member.exited();
    await meanwhile?.();
    member.start();
  }

  async stop(logs: string): Promise<void> {
    try {
      await this.#keepLogs(logs);
    } finally {
      await this.cluster.stop();
    }
  }

  /** The tagged member starts last, so that it is not the first primary. */
  async #startMembers(): Promise<Member> {
    const { tag } = this.#shape;
    const tagged = tag === undefined ? undefined : this.members.at(-1);
    for (const member of this.members) if (member !== tagged) member.start();
    if (tag !== undefined && tagged !== undefined) {
      await tagged.edit({ tags: { [tag]: true } });
      await this.cluster.primary(SETUP_MS);
      tagged.start();
    }
    const primary = await this.cluster.streaming(this.members.length - 1, SETUP_MS);
    await untilProtected(this.cluster, SETUP_MS);
    return primary;
  }

  async #startSlowClone(primary: Member): Promise<void> {
    const member = this.cluster.member(SLOW_CLONE);
    await member.edit(SLOW_CLONE_SETTINGS);
    member.start();
    const copies = 'select from pg_stat_progress_basebackup where backup_streamed > 0';
    await until('the slow clone has begun', async () => (await primary.sql(copies)).length > 0, SETUP_MS);
  }

  async #removeWal(): Promise<void> {
    const primary = await this.cluster.primary();
    for (let segment = 0; segment < 6; segment += 1)
      await primary.sql(`select pg_logical_emit_message(false, 'load', ''), pg_switch_wal()`);
    // The slow clone must keep its own slot.
    const lagging = `select from pg_stat_replication where application_name = 'pg_basebackup'
      and pg_current_wal_lsn() - write_lsn > 16 * 1024 * 1024`;
    await until('the slow clone has the WAL', async () => (await primary.sql(lagging)).length === 0);
    await primary.sql('checkpoint');
  }

  async #keepLogs(dir: string): Promise<void> {
    for (const member of this.cluster.members) {
      await copyFile(member.logFile, join(dir, `${member.name}-agent.log`));
      for (const name of ['postgres.log', 'guard.log']) {
        const path = join(`${member.dataDir}.kornak`, name);
        if (existsSync(path)) await copyFile(path, join(dir, `${member.name}-${name}`));
      }
    }
    await writeFile(join(dir, 'etcd.txt'), await this.cluster.storeDump());
  }

  /** Returns the certificate of the authority. */
  async #install(): Promise<string> {
    const certificates = makeCertificates();
    try {
      for (const member of this.cluster.members) {
        const { agent, usr, postgres, tls } = pathsOf(member.dir);
        await this.#agent.install(agent);
        await copyInto(usr, '/usr', ['--exclude=bitcode', '--exclude=man', ...POSTGRES_DIRS]);
        await mkdir(tls);
        const files = [certificates.ca, certificates.serverCert, certificates.serverKey];
        await runChecked(['install', '-m', '600', '-o', 'postgres', '-g', 'postgres', ...files, tls]);
        const verified = { sslmode: 'verify-ca', sslrootcert: join(tls, 'ca.crt') };
        await member.edit({
          postgresql: {
            bin_dir: join(postgres, 'bin'),
            use_unix_socket: true,
            authentication: { superuser: verified, replication: verified, rewind: verified },
            parameters: { ssl: 'on', ssl_cert_file: join(tls, 'server.crt'), ssl_key_file: join(tls, 'server.key') },
          },
        });
      }
      return readFileSync(certificates.ca, 'utf8');
    } finally {
      certificates.remove();
    }
  }
}

/** Changes when a clone replaces the member's data, but not when pg_rewind repairs it. */
export function dataIdentity({ dataDir }: Member): number | undefined {
  return statSync(join(dataDir, 'PG_VERSION'), { throwIfNoEntry: false })?.ino;
}

export interface Server {
  isRunning(): boolean;
  crash(): Promise<void>;
  /** A killed server leaves this to the next start in its data directory, which may never come. */
  removeSharedMemory(): Promise<void>;
}

/** The member's present server. The lab finds servers by their data directory, which a mishap may move or delete. */
export function serverOf(member: Member): Server {
  const [postmaster] = member.processes().postgres;
  if (postmaster === undefined) throw new Error(`PostgreSQL does not run on ${member.name}`);
  const tree = () =>
    liveProcesses().filter((entry) => isSameProcess(entry, postmaster) || entry.parentPid === postmaster.pid);
  const maps = tree()
    .map(({ pid }) => mappingsOf(pid))
    .join('');
  return {
    isRunning: () => liveProcesses().some((entry) => isSameProcess(entry, postmaster)),
    crash: () => killAll(`the server of ${member.name}`, tree),
    async removeSharedMemory() {
      for (const path of new Set(maps.match(/\/dev\/shm\/PostgreSQL\.\d+/g))) await rm(path, { force: true });
      const segment = /(\d+) +\/SYSV/.exec(maps)?.[1];
      if (segment !== undefined) await run(['ipcrm', '-m', segment]);
    },
  };
}

function mappingsOf(pid: number): string {
  try {
    return readFileSync(`/proc/${pid}/maps`, 'utf8');
  } catch {
    return ''; // The session has ended.
  }
}
