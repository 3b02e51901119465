// A lab cluster with TLS everywhere, an authenticated REST API and peer verification.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { load } from '../../src/config/load.ts';
import type { KeyPair } from '../../src/features/admin/tls/certificates.ts';
import { servedCertificate } from '../../src/features/admin/tls/served.ts';
import { DEBIAN_BIN_DIR } from '../../src/local/cluster/product.ts';
import { EtcdCluster, loopbackEtcdAddresses } from '../../src/local/etcd/etcd-cluster.ts';
import { findServerOwner, giveTo } from '../../src/local/process/postgres-account.ts';
import { run, type RunResult } from '../../src/local/process/run.ts';
import { createAuthority } from '../../src/features/admin/tls/authority.ts';
import { writePair } from '../../src/features/admin/cli/tls/directory.ts';
import { issueServiceCertificate, type TlsService } from '../../src/features/admin/tls/member-certificates.ts';
import { readTls } from '../../src/store/tls-material.ts';
import { START_MS_MAX } from './cluster-fixtures.ts';
import { type TestCluster, type TestMember, until } from './kornak-cluster.ts';

const ROLES = ['superuser', 'replication', 'rewind'] as const;
export const APPLICATION = { user: 'shop', password: 'application-secret' } as const;

export function authorityDir(cluster: TestCluster): string {
  return join(cluster.dir, 'authority');
}

export async function writeOwned(member: TestMember, name: string, content: string): Promise<string> {
  const path = join(member.dir, name);
  await writeFile(path, content, { mode: 0o600 });
  giveTo(findServerOwner(), path);
  return path;
}

/**
 * Configures and starts the members, with an etcd of their own that requires client certificates. The caller stops that etcd. The
 * first member has its passwords in its configuration file, and the others in password files.
 */
export async function startSecure(cluster: TestCluster): Promise<EtcdCluster> {
  const authority = await createAuthority(cluster.scope, new Date());
  await writePair(join(authorityDir(cluster), 'ca'), authority);
  await cluster.etcd.stop();
  const [first = cluster.member('a')] = cluster.members;
  const files = await issue(first, authority, 'etcd', 'etcd-server');
  const etcd = await startEtcd(join(cluster.dir, 'secure-etcd'), files);
  for (const member of cluster.members) await configure(member, authority, etcd, member === first);
  await first.edit({ kornak: { admin: { etcd: files } } });
  await useCurrentPassword(cluster);
  cluster.startAll();
  await settled(cluster);
  return etcd;
}

/** Waits until kornakctl lists one leader and all others as streaming, and returns the leader. */
export async function settled(cluster: TestCluster): Promise<TestMember> {
  const leader = await cluster.streaming(cluster.members.length - 1, START_MS_MAX);
  await until('kornakctl lists every member as running', async () => {
    const states = (await cluster.ctl('list', '-f', 'json')).stdout.match(/"State": "(running|streaming)"/g);
    return states?.length === cluster.members.length;
  });
  return leader;
}

export async function passwordsOf(member: TestMember): Promise<readonly (string | undefined)[]> {
  const { config } = await load([member.file], {});
  return ROLES.map((role) => config?.postgresql[role]?.password?.reveal());
}

/** Makes the lab's own connections use the superuser password that each member is configured with. */
export async function useCurrentPassword({ members }: TestCluster): Promise<void> {
  for (const member of members) Object.assign(member.target, { password: (await passwordsOf(member))[0] });
}

export function ctlWithInput(member: TestMember, input: string, ...args: readonly string[]): Promise<RunResult> {
  return run(member.product.ctl(member.file, ...args), { input });
}

/** Ends every replication connection, and waits until the replicas have logged in again. */
export async function reconnectReplicas(cluster: TestCluster, leader: TestMember): Promise<void> {
  const ended = await leader.sql('select pid, pg_terminate_backend(pid) from pg_stat_replication');
  const again = `select from pg_stat_replication where state = 'streaming' and pid <> all($1)`;
  const pids = ended.map(({ pid }) => pid);
  await until(
    'the replicas stream again',
    async () => (await leader.sql(again, [pids])).length === cluster.members.length - 1,
  );
}

/** Runs pgbench while `work` runs, with a new TLS connection for each transaction. Rejects if a client fails. */
export async function underLoad(leader: TestMember, work: () => Promise<void>): Promise<void> {
  const script = await writeOwned(leader, 'load.sql', 'insert into orders default values;\n');
  const { user, password } = APPLICATION;
  const target = `host=127.0.0.1 port=${leader.port} dbname=${user} user=${user} sslmode=verify-full sslrootcert=${leader.dir}/ca.crt`;
  const args = ['--no-vacuum', '--connect', '--client=2', '--rate=20', '--time=600', `--file=${script}`, target];
  const pgbench = spawn(join(DEBIAN_BIN_DIR, 'pgbench'), args, { env: { PGPASSWORD: password } });
  const errors = text(pgbench.stderr);
  const commits = async (): Promise<number> => {
    const { stdout } = await run([join(DEBIAN_BIN_DIR, 'psql'), '-XAtc', 'select count(*) from orders', target], {
      env: { PGPASSWORD: password },
    });
    return Number(stdout);
  };
  const advances = async (): Promise<void> => {
    const before = await commits();
    await until('pgbench commits', async () => pgbench.exitCode !== null || (await commits()) > before);
  };
  try {
    await advances();
    await work();
    await advances();
  } finally {
    if (pgbench.kill()) await once(pgbench, 'exit');
  }
  if ((await errors) !== '' || pgbench.signalCode === null) throw new Error(`pgbench failed: ${await errors}`);
}

/** The fingerprints of what PostgreSQL, the REST APIs and etcd present, and of the members' client certificates. */
export async function certificatesInUse(
  { members }: TestCluster,
  etcd: EtcdCluster,
): Promise<readonly (string | undefined)[]> {
  const dir = members[0]?.dir ?? '';
  const client = readTls({ ca: `${dir}/ca.crt`, cert: `${dir}/etcd.crt`, key: `${dir}/etcd.key` });
  const servers = [
    ...members.flatMap(({ port, apiPort }) => [{ port, isPostgres: true }, { port: apiPort }]),
    {
      port: Number(new URL(etcd.endpoints[0] ?? '').port),
      secureContext: client.kind === 'ok' ? client.context : undefined,
    },
  ];
  const served = await Promise.all(servers.map((server) => servedCertificate({ host: '127.0.0.1', ...server })));
  const clients = await Promise.all(members.map((member) => readFile(`${member.dir}/etcd.crt`, 'utf8')));
  return [...served.map((each) => each?.fingerprint256), ...clients];
}

async function issue(member: TestMember, authority: KeyPair, service: TlsService, name: string = service) {
  const pair = await issueServiceCertificate(authority, { name: member.name, hosts: [], service }, new Date());
  return {
    certfile: await writeOwned(member, `${name}.crt`, pair.certificate),
    keyfile: await writeOwned(member, `${name}.key`, pair.key),
    cafile: await writeOwned(member, 'ca.crt', authority.certificate),
  };
}

async function startEtcd(
  dir: string,
  { certfile, keyfile, cafile }: Awaited<ReturnType<typeof issue>>,
): Promise<EtcdCluster> {
  await mkdir(dir);
  const tls = { 'cert-file': certfile, 'key-file': keyfile, 'trusted-ca-file': cafile, 'client-cert-auth': 'true' };
  const curl = [
    'curl',
    '--fail',
    '--silent',
    '--noproxy',
    '*',
    '--cacert',
    cafile,
    '--cert',
    certfile,
    '--key',
    keyfile,
  ];
  const etcd = new EtcdCluster(dir, await loopbackEtcdAddresses(1), {
    protocol: 'https',
    flags: { ...tls, 'heartbeat-interval': '20', 'election-timeout': '100' },
    isServing: async (endpoint) => (await run([...curl, `${endpoint}/health`])).code === 0,
  });
  await etcd.heal();
  return etcd;
}

async function configure(member: TestMember, authority: KeyPair, etcd: EtcdCluster, isInline: boolean): Promise<void> {
  const api = await issue(member, authority, 'restapi');
  const server = await issue(member, authority, 'postgresql');
  const client = await issue(member, authority, 'etcd');
  const roles = ROLES.map(async (role) => {
    const password = `first-${role}-secret`;
    const stored = isInline
      ? { password }
      : { password: null, password_file: await writeOwned(member, `${role}.password`, `${password}\n`) };
    return [role, { ...stored, sslmode: 'verify-full', sslrootcert: api.cafile }] as const;
  });
  const hosts = etcd.endpoints.map((endpoint) => new URL(endpoint).host);
  await member.edit({
    restapi: {
      ...api,
      verify_client: 'optional',
      authentication: { username: 'admin', password_file: await writeOwned(member, 'api.password', 'api-secret') },
    },
    ctl: { certfile: api.certfile, keyfile: api.keyfile },
    etcd3: { hosts, protocol: 'https', cacert: client.cafile, cert: client.certfile, key: client.keyfile },
    postgresql: {
      authentication: Object.fromEntries(await Promise.all(roles)),
      parameters: { ssl: true, ssl_cert_file: server.certfile, ssl_key_file: server.keyfile, log_statement: 'ddl' },
    },
    kornak: { verify_peers: true },
  });
}
