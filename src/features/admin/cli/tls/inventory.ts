// Collects the certificates in use: those that the members report, and those that etcd presents.
import { absentMembers } from '../../../../client/members/roles.ts';
import type { ClusterView } from '../../../../core/model/cluster.ts';
import type { Session } from '../../../../ctl/session.ts';
import { ADMIN_API } from '../../api.ts';
import type { InstalledCertificate } from '../../status.ts';
import { certificatesIn, summaryOf, validityDefect } from '../../tls/certificates.ts';
import { servedCertificate } from '../../tls/served.ts';
import { readTls } from '../../../../store/tls-material.ts';
import { askMembers, getAdmin, reach, type ReachedMember } from '../admin-client.ts';
import { etcdHosts, hostsOfMember } from '../cluster-hosts.ts';

export interface Entry extends InstalledCertificate {
  readonly owner: string;
  /** Undefined for an etcd server whose files no agent knows. */
  readonly agent: ReachedMember | undefined;
}

export interface Inventory {
  readonly entries: readonly Entry[];
  readonly reached: readonly ReachedMember[];
  /** The members that did not answer. */
  readonly missing: readonly string[];
  /** The etcd servers that should have presented a certificate, and did not. */
  readonly silentEtcd: readonly string[];
}

export async function readInventory(view: ClusterView, skip: readonly string[], session: Session): Promise<Inventory> {
  const { answers, silent } = await askMembers(
    view.members.filter(({ name }) => !skip.includes(name)),
    async (member) => {
      const agent = await reach(session, member);
      const installed = await getAdmin(session, member, ADMIN_API.certificates);
      return { agent, entries: installed.map((each) => ({ ...each, owner: member.name, agent })) };
    },
    session,
  );
  const entries = answers.flatMap((answer) => answer.entries);
  const servers = await etcdServers(view, session);
  return {
    entries: withEtcdServers(
      entries,
      servers.flatMap(({ entry }) => entry ?? []),
    ),
    silentEtcd: servers.filter(({ entry }) => entry === undefined).map(({ name }) => name),
    reached: answers.map(({ agent }) => agent),
    missing: [...silent, ...absentMembers(view)].filter((name) => !skip.includes(name)),
  };
}

/** An agent knows the files of the etcd server on its machine, but only etcd knows the addresses that they must cover. */
export function withEtcdServers(reported: readonly Entry[], servers: readonly Entry[]): readonly Entry[] {
  const completed = reported.map((entry) => {
    const same = servers.filter((server) => isSameCertificate(server, entry));
    const own = (entry.services.includes('etcd-server') ? servers : same).filter(({ owner }) => owner === entry.owner);
    const hosts = (own.length === 0 && same.length === 1 ? same : own).flatMap((server) => server.hosts);
    return { ...entry, hosts: [...new Set([...entry.hosts, ...hosts])] };
  });
  return [...completed, ...servers.filter((server) => !reported.some((entry) => isSameCertificate(server, entry)))];
}

export function isSameCertificate(a: Pick<Entry, 'certificate'>, b: Pick<Entry, 'certificate'>): boolean {
  return certificatesIn(a.certificate)[0]?.fingerprint256 === certificatesIn(b.certificate)[0]?.fingerprint256;
}

export function daysLeft({ certificate }: Pick<Entry, 'certificate'>, now: Date): number | undefined {
  const [summary] = certificatesIn(certificate).map(summaryOf);
  return summary && Math.floor((Date.parse(summary.expiresAt) - now.getTime()) / 86_400_000);
}

interface EtcdServer {
  readonly name: string;
  /** Absent if the server did not present a certificate. */
  readonly entry?: Entry;
}

/** The etcd servers that use TLS for their clients. */
async function etcdServers({ members }: ClusterView, session: Session): Promise<readonly EtcdServer[]> {
  const material = readTls(session.etcd?.options.tls);
  const secureContext = material.kind === 'ok' ? material.context : undefined;
  const found = ((await etcdHosts(session)) ?? []).map(
    async ({ name, clients, peers }): Promise<readonly EtcdServer[]> => {
      const endpoint = clients.find(({ isTls }) => isTls);
      if (endpoint === undefined) return [];
      const served = await servedCertificate({ ...endpoint, secureContext });
      if (served === undefined) session.terminal.talk(`Warning: cannot read the certificate of etcd member ${name}`);
      const owner =
        members.find((member) => member.name === name) ??
        members.find((member) => hostsOfMember(member).includes(endpoint.host));
      // The peer port may have a certificate of its own.
      const covered = served === undefined ? [] : summaryOf(served).hosts;
      const others = [...clients, ...peers].map(({ host }) => host).filter((host) => covered.includes(host));
      const hosts = [...new Set([endpoint.host, ...others])];
      const entry = {
        owner: owner?.name ?? name,
        agent: undefined,
        services: ['etcd-server'],
        certfile: '',
        keyfile: '',
        hosts,
      };
      const blocker = 'no member names its files in kornak.admin.etcd';
      if (served === undefined) return [{ name }];
      const defect = validityDefect(served, hosts, session.terminal.now());
      return [{ name, entry: { ...entry, blocker, certificate: served.toString(), defect } }];
    },
  );
  return (await Promise.all(found)).flat();
}
