// The REST API, etcd's login, pg_hba.conf, the rights of logins, and the firewall.
import { fingerprintOf } from '../../../core/model/login-fingerprint.ts';
import {
  type Condition,
  type Conditions,
  eachMember,
  type Severity,
  type Symptom,
  wholeCluster,
} from '../condition.ts';
import type { HbaRule } from '../facts/inspection.ts';
import { bySetup, ctl } from '../fixes.ts';
import { inspected, type Snapshot, startupOf } from '../snapshot.ts';
import { topologyOf } from '../topology.ts';

const FIND_HBA_LINES = 'correct the lines that "kornakctl doctor" names, before PostgreSQL restarts';
const RESTORE_FILES = "Let setup restore the members' files.";

export const SECURITY_CONDITIONS = {
  api_unauthenticated: {
    title: 'REST API without a login',
    severity: 'warning',
    about: 'cluster',
    quiet: 'advice',
    hint: 'set restapi.authentication with the same username and password in the file of every member, and reload them',
    detect: wholeCluster(withoutLogin),
  },
  api_admits_hosts: {
    title: "REST API open to the members' hosts",
    severity: 'warning',
    about: 'cluster',
    quiet: 'advice',
    hint: 'upgrade all members, and give their files the same database passwords. Or set restapi.authentication with the same username and password in the file of every member, and reload them',
    detect: wholeCluster(hostsAdmitted),
  },
  etcd_open: {
    title: 'etcd open to the network',
    severity: 'warning',
    about: 'cluster',
    quiet: 'advice',
    hint: "create a user in etcd, put it into etcd3.username and etcd3.password of every member and router, reload them, and then turn on etcd's authentication",
    detect: wholeCluster((snapshot) => {
      const { etcd } = snapshot;
      if (etcd?.open_urls === undefined) return etcd?.has_quorum === true ? [] : undefined;
      const summary = 'etcd needs no login, so whoever reaches it can change the cluster and run commands as postgres';
      const evidence = [`it serves clients without a password or a certificate at ${etcd.open_urls.join(', ')}`];
      return [
        {
          summary,
          evidence,
          ...bySetup(
            snapshot,
            'Create a user in etcd, name it in etcd.existing of the cluster file, apply that, and then turn on authentication.',
          ),
        },
      ];
    }),
  },
  etcd_unverified: {
    title: "etcd's certificate not verified",
    severity: 'warning',
    about: 'cluster',
    quiet: 'advice',
    hint: "give etcd a certificate that names its hosts, and put its CA into etcd3.cacert. Then remove etcd3.verify and etcd3.verify_hostname from the members' files, and restart the agents",
    detect: wholeCluster((snapshot) => {
      const evidence = inspected(snapshot).flatMap(({ name, skipped_etcd_check: key, config_file: file }) =>
        key === undefined ? [] : [`${name}: etcd3.${key} is false in ${file} or in the environment`],
      );
      const summary = "members skip a check of etcd's certificate, so an impostor could control them";
      return evidence.length === 0 ? [] : [{ summary, evidence, ...bySetup(snapshot, RESTORE_FILES) }];
    }),
  },
  hba_invalid: hba(
    'invalid',
    'critical',
    'has errors, so PostgreSQL will not start again',
    'Correct the invalid lines',
  ),
  hba_trust: hba('trust', 'critical', 'lets other hosts log in without a password', 'Replace trust with scram-sha-256'),
  hba_local_trust: {
    ...hba(
      'local trust',
      'warning',
      'lets every account on the host log in without a password',
      'Replace trust with peer or scram-sha-256',
    ),
    ids: ['hba-trust'],
  },
  hba_world_open: hba(
    'open',
    'warning',
    'accepts logins from any address',
    'Replace the address with the networks of your clients and members',
  ),
  hba_without_tls: hba(
    'plain',
    'info',
    'lets other hosts connect without TLS',
    'When the clients support them, use hostssl and scram-sha-256',
  ),
  peers_unverified: {
    title: 'peers not verified',
    severity: 'warning',
    about: 'cluster',
    quiet: 'advice',
    hint: 'check that each certificate names the host in restapi.connect_address and that ctl.cacert has its authority. Then set kornak.verify_peers to true in the file of every member, and reload them',
    detect: wholeCluster((snapshot) => {
      const trusting = inspected(snapshot).filter(({ api }) => !api.verifies_peers);
      if (trusting.length === 0 || !snapshot.members.some(({ key }) => key?.apiUrl?.startsWith('https:'))) return [];
      const summary =
        "members do not verify each other's certificates, so an impostor could obtain the REST API password";
      const evidence = trusting.map(({ name, config_file: file }) => `${name}: kornak.verify_peers is off in ${file}`);
      return [{ summary, evidence, commands: [ctl('reload', snapshot.cluster)], ...bySetup(snapshot, RESTORE_FILES) }];
    }),
  },
  lookup_exposed: {
    title: 'password lookup exposed',
    severity: 'critical',
    about: 'member',
    quiet: 'advice',
    hint: 'replace the function. Then change the passwords, unless you trust every role in those databases',
    detect: eachMember(({ inspection }) => {
      const { databases = [], is_complete: isComplete } = inspection?.unsafe_lookups ?? {};
      if (databases.length === 0) return [];
      const summary = 'other roles can use or replace the function with which PgBouncer reads password verifiers';
      const evidence = [
        `in ${databases.join(', ')}${isComplete === true ? '' : '; not all databases could be checked'}`,
      ];
      return [{ summary, evidence, commands: [ctl('probe', '--repair')] }];
    }),
  },
  second_owner_superuser: {
    title: "second owner has a superuser's rights",
    severity: 'warning',
    about: 'member',
    quiet: 'advice',
    hint: 'take that right from the first owner, or drop the second one',
    detect: eachMember(({ inspection }, { cluster }) =>
      inspection?.logins?.superuser_pairs?.map(({ user, owner, database, reason }) => ({
        summary: `user ${user} has a superuser's rights through ${owner}, the owner of database ${database}`,
        evidence: [`${user} acts as ${owner}, which ${reason}`],
        commands: [ctl('user', 'list', '--cluster', cluster)],
      })),
    ),
  },
  hooks_unprivileged: {
    title: 'hooks do not run as root',
    severity: 'warning',
    about: 'member',
    quiet: 'advice',
    hint: "give the member's file and the directories above it to root, or run the agent as postgres. Then restart the agent",
    detect: eachMember(({ name, inspection }) => {
      if (inspection?.has_unprivileged_hooks !== true) return [];
      const summary = `the agent of ${name} is root, but runs its callbacks and hooks as postgres`;
      return [{ summary, evidence: [`postgres can change ${inspection.config_file}, or a directory above it`] }];
    }),
  },
  firewall_missing: {
    title: 'firewall not loaded',
    severity: 'warning',
    about: 'member',
    quiet: 'advice',
    hint: 'load the rules there. Then find what removed them, such as a script that runs "nft flush ruleset"',
    detect: eachMember(({ name, inspection }) => {
      if (inspection?.is_firewall_missing !== true) return [];
      const summary = `the firewall rules of ${name} are not loaded`;
      const evidence = ['a test packet that the nftables table "inet kornak" drops was let through'];
      return [{ summary, evidence, commands: ['systemctl reload-or-restart kornak-firewall'] }];
    }),
  },
} satisfies Conditions;

/** The members whose only protection is an allowlist. */
function withoutLogin(snapshot: Snapshot): readonly Symptom[] {
  const open = inspected(snapshot).filter(({ api }) => !api.is_authenticated && !api.has_default_access);
  if (open.length === 0) return [];
  const summary = `the REST API of ${open.map(({ name }) => name).join(', ')} needs no authentication, so whoever reaches it can run commands as postgres`;
  const evidence = open.map(
    ({ name, api, config_file: file }) =>
      `${name} listens on ${api.listen}; ${file} has neither restapi.authentication nor restapi.verify_client`,
  );
  return [{ summary, evidence, commands: [ctl('reload', snapshot.cluster)], ...bySetup(snapshot, RESTORE_FILES) }];
}

/** The agents decide this from the same fingerprints. */
function hostsAdmitted(snapshot: Snapshot): readonly Symptom[] {
  const keys = snapshot.view?.members ?? [];
  const fingerprints = new Map(keys.map(({ name, data }) => [name, fingerprintOf(data)]));
  const logins = [...new Set(fingerprints.values())];
  const open = inspected(snapshot).filter(
    ({ api }) => api.has_default_access && (!api.is_authenticated || logins.length > 1),
  );
  if (open.length === 0) return [];
  const summary = `the REST API of ${open.map(({ name }) => name).join(', ')} admits every account on the members' hosts, because the members have no common login`;
  const evidence = logins.map((login) => {
    const names = keys.flatMap(({ name }) => (fingerprints.get(name) === login ? [name] : [])).join(', ');
    return login === undefined
      ? `${names}: Patroni, other restapi settings, or no database password in the file`
      : `${names}: one derived login`;
  });
  return [{ summary, evidence, commands: [ctl('reload', snapshot.cluster)], ...bySetup(snapshot, RESTORE_FILES) }];
}

function isWorldOpen({ address, netmask }: HbaRule): boolean {
  return address === 'all' || netmask === '0.0.0.0' || netmask === '::';
}

function isLocal({ type, address }: HbaRule): boolean {
  return type === 'local' || /^(?:localhost|samehost|127\.[\d.]+|::1)$/.test(address ?? '');
}

type Flaw = 'invalid' | 'trust' | 'local trust' | 'open' | 'plain';

/** The worst one. */
function flawOf(rule: HbaRule): Flaw | undefined {
  // PostgreSQL starts with a hostssl line although TLS is off.
  if (rule.error !== null) return rule.error.includes('record cannot match') ? undefined : 'invalid';
  if (rule.method === 'trust') return isLocal(rule) && !isWorldOpen(rule) ? 'local trust' : 'trust';
  if (rule.method === 'reject') return undefined;
  if (isWorldOpen(rule)) return 'open';
  return /^host(nossl|nogssenc)?$/.test(rule.type ?? '') && !isLocal(rule) ? 'plain' : undefined;
}

function ruleText({ line, type, databases, users, address, netmask, method, error }: HbaRule): string {
  const fields = [type, databases?.join(','), users?.join(','), address, netmask, method];
  return `line ${line ?? '?'}: ${error ?? fields.filter((field) => typeof field === 'string').join(' ')}`;
}

/** A server that does not run cannot report its pg_hba.conf, which may be what keeps it from starting. */
function hasStoppedServer(snapshot: Snapshot): boolean {
  const { missing, members } = topologyOf(snapshot);
  return missing.length > 0 || members.some(({ state }) => state !== 'running');
}

function hba(flaw: Flaw, severity: Severity, problem: string, action: string): Condition {
  const summary = `pg_hba.conf ${problem}`;
  const notifies = flaw === 'invalid';
  const detect = wholeCluster((snapshot) => {
    if (!snapshot.members.some((member) => startupOf(member)?.hba)) return undefined;
    const affected = snapshot.members.flatMap((member) => {
      const { name } = member;
      const { hba: facts = null, config_file: file } = startupOf(member) ?? {};
      const rules = facts?.rules.filter((rule) => flawOf(rule) === flaw) ?? [];
      if (facts === null || rules.length === 0) return [];
      const places = {
        cluster: 'postgresql.pg_hba of the cluster configuration',
        member: `postgresql.pg_hba of ${file} on ${name}`,
        file: `${facts.file} on ${name}`,
      };
      const command =
        facts.source === 'cluster' ? ctl('edit-config', snapshot.cluster) : ctl('reload', snapshot.cluster, name);
      return [{ name, rules, command, place: places[facts.source] }];
    });
    if (affected.length === 0) return notifies && hasStoppedServer(snapshot) ? undefined : [];
    return [
      {
        member: affected.length === 1 ? affected[0]?.name : undefined,
        summary: notifies ? `${summary} on ${affected.map(({ name }) => name).join(', ')}` : summary,
        evidence: affected.flatMap(({ name, rules }) => rules.map((rule) => `${name}, ${ruleText(rule)}`)),
        fix: `${action} in ${[...new Set(affected.map(({ place }) => place))].join(', and in ')}.`,
        commands: [...new Set(affected.map(({ command }) => command))],
        ...bySetup(snapshot, `${action} in allowed_clients or postgresql.pg_hba of the cluster file.`),
      },
    ];
  });
  if (notifies) return { title: 'pg_hba.conf invalid', severity, about: 'cluster', hint: FIND_HBA_LINES, detect };
  return { title: summary, severity, about: 'cluster', quiet: 'advice', hint: action, detect };
}
