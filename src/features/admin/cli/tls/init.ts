// kornakctl tls init: writes a CA and certificates to a directory. It changes nothing on the members.
import { join } from 'node:path';
import { absentMembers } from '../../../../client/members/roles.ts';
import type { ClusterView } from '../../../../core/model/cluster.ts';
import { namedCluster, readExisting } from '../../../../client/read-cluster.ts';
import type { Session } from '../../../../ctl/session.ts';
import { ADMIN_ERRORS } from '../../../../errors/features/admin.ts';
import { certificateDefect, checkAuthority, type KeyPair } from '../../tls/certificates.ts';
import { Refusal } from '../../../../system/refusal.ts';
import { exists } from '../../../../system/write-file.ts';
import { etcdHosts, hostsOfMember } from '../cluster-hosts.ts';
import { createAuthority, dnsName, isFrom, issueCertificate } from '../../tls/authority.ts';
import { extraHosts, pairPath, readPair, tlsDirectory, writeInDirectory, writePair } from './directory.ts';
import { type CertifiedHost, issueServiceCertificate, TLS_SERVICES } from '../../tls/member-certificates.ts';
import type { InitFlags } from './command.ts';
import { CTL_ERRORS } from '../../../../errors/ctl.ts';
import { confirmPlan } from '../../../../ctl/confirm-plan.ts';

type Host = CertifiedHost & { readonly files: readonly ((typeof TLS_SERVICES)[number] | 'etcd-server')[] };

interface Issuer {
  readonly authority: KeyPair;
  readonly now: Date;
}

const NEXT_STEPS = `
Keep ca.key on this machine. Copy each directory in hosts/ to /etc/kornak/tls on its host, owned by the agent's user.
Then add this to each member's file, and run "kornakctl reload CLUSTER":

restapi:
  certfile: /etc/kornak/tls/restapi.crt
  keyfile: /etc/kornak/tls/restapi.key
  cafile: /etc/kornak/tls/ca.crt
postgresql:
  parameters:
    ssl: on
    ssl_cert_file: /etc/kornak/tls/postgresql.crt
    ssl_key_file: /etc/kornak/tls/postgresql.key
kornak:
  verify_peers: true

etcd-server.crt is for etcd's client and peer ports, and etcd.crt for etcd3.cert. If the members use another CA now, add ca.crt to
their CA files instead, and run "kornakctl tls renew --change-ca".`;

export async function init(named: string | undefined, flags: InitFlags, session: Session): Promise<number> {
  const { terminal } = session;
  const cluster = namedCluster(named, session);
  const { view } = await readExisting(cluster, session);
  const dir = tlsDirectory(cluster, flags.dir);
  const now = terminal.now();
  const { authority, isStored } = await authorityFor(cluster, dir, flags, session);
  const hosts = await hostsOf(view, flags, session);
  const pairs = new Map<string, KeyPair>(isStored ? [] : [[join(dir, 'ca'), authority]]);
  if (!isStored) terminal.out(flags.caCert === undefined ? `Create a CA in ${dir}` : `Copy your CA to ${dir}`);
  for (const host of hosts) {
    const missing = await missingPairs(host, { dir, authority, now, days: flags.days });
    for (const [file, pair] of missing) pairs.set(pairPath(dir, host.name, file), pair);
    if (missing.size > 0)
      terminal.out(`Issue for ${host.name} (${host.hosts.join(', ')}): ${[...missing.keys()].join(', ')}`);
  }
  const client = join(dir, 'kornakctl');
  if (!(await isUsable(client, [], { authority, now }))) {
    pairs.set(client, await issueCertificate(authority, { commonName: 'kornakctl', hosts: [], days: flags.days }, now));
    terminal.out('Issue a client certificate for kornakctl');
  }
  if (pairs.size === 0) terminal.out(`Not changed: ${dir} has all certificates`);
  const declined = CTL_ERRORS.declined({ action: 'tls init' });
  if (pairs.size === 0 || !(await confirmPlan({ declined }, flags, session.terminal))) return 0;
  await writePairs(pairs);
  const trusted = checkAuthority(authority, now).join('');
  for (const { name } of hosts) await writeInDirectory(pairPath(dir, name, 'ca.crt'), trusted, 0o644);
  terminal.out(`Success: the files are in ${dir}\n${NEXT_STEPS}`);
  return 0;
}

async function writePairs(pairs: ReadonlyMap<string, KeyPair>): Promise<void> {
  for (const [path, pair] of pairs) await writePair(path, pair);
}

/** Throws Refusal instead of replacing a CA that the directory has. */
async function authorityFor(cluster: string, dir: string, flags: InitFlags, session: Session) {
  const now = session.terminal.now();
  const stored = await readPair(join(dir, 'ca'));
  const authority = (await ownAuthority(flags, session)) ?? stored ?? (await createAuthority(cluster, now));
  const fingerprintOf = (pair: KeyPair): string => checkAuthority(pair, now)[0].fingerprint256;
  const isOther =
    stored === undefined ? await exists(join(dir, 'ca.key')) : fingerprintOf(stored) !== fingerprintOf(authority);
  if (isOther) throw new Refusal(ADMIN_ERRORS.otherAuthority({ dir }));
  return { authority, isStored: stored !== undefined };
}

async function missingPairs(
  host: Host,
  issuer: Issuer & { readonly dir: string; readonly days: number | undefined },
): Promise<ReadonlyMap<string, KeyPair>> {
  const { dir, authority, now, days } = issuer;
  const pairs = new Map<string, KeyPair>();
  for (const file of host.files) {
    const service = file === 'etcd-server' ? 'etcd' : file;
    if (!(await isUsable(pairPath(dir, host.name, file), host.hosts, issuer)))
      pairs.set(file, await issueServiceCertificate(authority, { ...host, service }, now, days));
  }
  return pairs;
}

async function isUsable(path: string, hosts: readonly string[], { authority, now }: Issuer): Promise<boolean> {
  const pair = await readPair(path);
  if (pair === undefined || !isFrom(authority, pair.certificate)) return false;
  return certificateDefect(pair, { hosts, authorities: undefined, now }) === undefined;
}

async function ownAuthority({ caCert, caKey }: InitFlags, { terminal }: Session): Promise<KeyPair | undefined> {
  if (caCert === undefined || caKey === undefined) return undefined;
  const given = { certificate: await terminal.read(caCert), key: await terminal.read(caKey) };
  // One file may hold both, and ca.crt is not private.
  return { ...given, certificate: checkAuthority(given, terminal.now()).join('') };
}

async function hostsOf(view: ClusterView, flags: InitFlags, session: Session): Promise<readonly Host[]> {
  const etcd = await etcdHosts(session);
  if (etcd === undefined) throw new Refusal(ADMIN_ERRORS.etcdMembersUnknown());
  for (const name of absentMembers(view))
    session.terminal.talk(`Warning: ${name} is down; run this command again when it is back`);
  const hosts = new Map<string, Omit<Host, 'name'>>(
    // pgBackRest ignores IP addresses in certificates, so a member's name is included if it can be a host name.
    view.members.map((member) => [
      member.name,
      {
        hosts: [...hostsOfMember(member), ...(dnsName(member.name) === member.name ? [member.name] : [])],
        files: TLS_SERVICES,
      },
    ]),
  );
  for (const { name, clients, peers } of etcd) {
    const addresses = [...clients, ...peers].map(({ host }) => host);
    const [owner = name, { hosts: known = [], files = [] } = {}] =
      [...hosts].find(([each, host]) => each === name || host.hosts.includes(peers[0]?.host ?? '')) ?? [];
    hosts.set(owner, { hosts: [...known, ...addresses], files: [...new Set([...files, 'etcd-server' as const])] });
  }
  return [...hosts].map(([name, host]) => ({
    ...host,
    name,
    hosts: [...new Set([...host.hosts, ...extraHosts(flags.host, name, [...hosts.keys()])])],
  }));
}
