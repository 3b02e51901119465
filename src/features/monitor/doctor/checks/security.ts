// Certificates, the REST API and pg_hba.conf.
import { durationText } from '../../../../core/model/units.ts';
import type { Expiry } from '../../facts/certificates.ts';
import { type Evidence, thresholdsOf } from '../evidence.ts';
import type { HbaRule, Inspection } from '../inspection.ts';
import type { Finding } from '../report.ts';
import { type Check, ctl, restartEtcd } from './check.ts';

const EXPIRY_CRITICAL_MS = 7 * 86_400_000;

interface Inspected extends Inspection {
  readonly name: string;
}

function inspected({ members }: Evidence): readonly Inspected[] {
  return members.flatMap(({ name, inspection }) => (inspection === undefined ? [] : [{ ...inspection, name }]));
}

/** `member` is null for etcd. */
export function certificateFinding(
  { subject, expires_at: at }: Expiry,
  member: string | null,
  place: string,
  evidence: Evidence,
): Finding {
  const leftMs = Date.parse(at) - evidence.nowMs;
  const span = durationText(Math.abs(leftMs));
  return {
    id: 'certificate-expiring',
    severity: leftMs < EXPIRY_CRITICAL_MS ? 'critical' : 'warning',
    member,
    summary: `a certificate of ${member ?? 'etcd'} ${leftMs > 0 ? `expires in ${span}` : `expired ${span} ago`}`,
    evidence: [place, `${subject || 'it'} is valid until ${at}`],
    fix:
      member === null
        ? "Replace the certificate on etcd's host, and restart etcd there."
        : `Replace the certificate on ${member}, and reload the member.`,
    commands: [member === null ? restartEtcd(evidence) : ctl('reload', evidence.cluster, member)],
  };
}

/** A server keeps presenting an old certificate until it is reloaded. The catalog covers those in the members' files. */
const servedCertificates: Check = (evidence) =>
  evidence.certificates.flatMap((served) => {
    const { member, url, expires_at: at } = served;
    const inFiles = inspected(evidence).find(({ name }) => name === member)?.facts.certificates ?? [];
    const isExpiring = Date.parse(at) - evidence.nowMs < thresholdsOf(evidence, member).certificateExpiryMs;
    if (!isExpiring || inFiles.some((each) => each.expires_at === at)) return [];
    return certificateFinding(served, member, `presented by ${url}`, evidence);
  });

const openApi: Check = (evidence) => {
  const open = inspected(evidence).filter(({ api }) => !api.is_authenticated);
  if (open.length === 0) return [];
  const isExposed = open.some(({ api }) => !api.is_restricted);
  return [
    {
      id: 'api-unauthenticated',
      severity: isExposed ? 'critical' : 'warning',
      member: null,
      summary: `the REST API of ${open.map(({ name }) => name).join(', ')} needs no authentication, so whoever reaches it can run commands as postgres`,
      evidence: open.map(
        ({ name, api, config_file: file }) =>
          `${name} listens on ${api.listen}; ${file} has neither restapi.authentication nor restapi.verify_client`,
      ),
      fix: 'Set restapi.authentication with the same username and password in the file of every member, and reload them.',
      commands: [ctl('reload', evidence.cluster)],
    },
  ];
};

const unverifiedPeers: Check = (evidence) => {
  const usesTls = evidence.members.some(({ key }) => key.apiUrl?.startsWith('https:'));
  const trusting = inspected(evidence).filter(({ api }) => !api.verifies_peers);
  if (!usesTls || trusting.length === 0) return [];
  return [
    {
      id: 'peers-unverified',
      severity: 'warning',
      member: null,
      summary: "members do not verify each other's certificates, so an impostor could obtain the REST API password",
      evidence: trusting.map(({ name, config_file: file }) => `${name}: kornak.verify_peers is off in ${file}`),
      fix: 'Check that each certificate names the host in restapi.connect_address and that ctl.cacert has its authority. Then set kornak.verify_peers to true in the file of every member, and reload them.',
      commands: [ctl('reload', evidence.cluster)],
    },
  ];
};

function isWorldOpen({ address, netmask }: HbaRule): boolean {
  return address === 'all' || netmask === '0.0.0.0' || netmask === '::';
}

function isLocal({ type, address }: HbaRule): boolean {
  return type === 'local' || /^(?:localhost|samehost|127\.[\d.]+|::1)$/.test(address ?? '');
}

interface HbaProblem extends Pick<Finding, 'id' | 'severity' | 'summary'> {
  readonly matches: (rule: HbaRule) => boolean;
  readonly action: string;
}

/** A rule counts for the first problem that it matches. */
const HBA_PROBLEMS: readonly HbaProblem[] = [
  {
    id: 'hba-invalid',
    severity: 'critical',
    matches: ({ error }) => error !== null,
    summary: 'pg_hba.conf has errors, so PostgreSQL will not start again',
    action: 'Correct these lines',
  },
  {
    id: 'hba-trust',
    severity: 'critical',
    matches: (rule) => rule.method === 'trust' && (!isLocal(rule) || isWorldOpen(rule)),
    summary: 'pg_hba.conf lets other hosts log in without a password',
    action: 'Replace trust with scram-sha-256',
  },
  {
    id: 'hba-trust',
    severity: 'warning',
    matches: ({ method }) => method === 'trust',
    summary: 'pg_hba.conf lets every account on the host log in without a password',
    action: 'Replace trust with peer or scram-sha-256',
  },
  {
    id: 'hba-world-open',
    severity: 'warning',
    matches: (rule) => isWorldOpen(rule) && rule.method !== 'reject',
    summary: 'pg_hba.conf accepts logins from any address',
    action: 'Replace the address with the networks of your clients and members',
  },
  {
    id: 'hba-without-tls',
    severity: 'notice',
    matches: (rule) => /^host(nossl|nogssenc)?$/.test(rule.type ?? '') && !isLocal(rule) && rule.method !== 'reject',
    summary: 'pg_hba.conf lets other hosts connect without TLS',
    action: 'When the clients support them, use hostssl and scram-sha-256',
  },
];

function ruleText({ line, type, databases, users, address, netmask, method, error }: HbaRule): string {
  const fields = [type, databases?.join(','), users?.join(','), address, netmask, method];
  return `line ${line ?? '?'}: ${error ?? fields.filter((field) => typeof field === 'string').join(' ')}`;
}

const hba: Check = (evidence) =>
  HBA_PROBLEMS.flatMap((problem) => {
    const affected = inspected(evidence).flatMap(({ name, hba: facts, config_file: file }) => {
      const rules = facts?.rules.filter((rule) => HBA_PROBLEMS.find(({ matches }) => matches(rule)) === problem) ?? [];
      if (facts === null || rules.length === 0) return [];
      const places = {
        cluster: 'postgresql.pg_hba of the cluster configuration',
        member: `postgresql.pg_hba of ${file} on ${name}`,
        file: `${facts.file} on ${name}`,
      };
      return [{ name, rules, isShared: facts.source === 'cluster', place: places[facts.source] }];
    });
    if (affected.length === 0) return [];
    const { id, severity, summary, action } = problem;
    const commands = affected.map(({ name, isShared }) =>
      isShared ? ctl('edit-config', evidence.cluster) : ctl('reload', evidence.cluster, name),
    );
    return {
      id,
      severity,
      member: affected.length === 1 ? (affected[0]?.name ?? null) : null,
      summary,
      evidence: affected.flatMap(({ name, rules }) => rules.map((rule) => `${name}, ${ruleText(rule)}`)),
      fix: `${action} in ${[...new Set(affected.map(({ place }) => place))].join(', and in ')}.`,
      commands: [...new Set(commands)],
    };
  });

const missingFirewall: Check = (evidence) =>
  inspected(evidence)
    .filter((member) => member.is_firewall_missing === true)
    .map(({ name }) => ({
      id: 'firewall-missing',
      severity: 'warning',
      member: name,
      summary: `the firewall rules of ${name} are not loaded`,
      evidence: ['a test packet that the nftables table "inet kornak" drops was let through'],
      fix: `Load the rules on ${name}. Then find what removed them, such as a script that runs "nft flush ruleset".`,
      commands: ['systemctl reload-or-restart kornak-firewall'],
    }));

export const SECURITY_CHECKS: readonly Check[] = [servedCertificates, openApi, hba, unverifiedPeers, missingFirewall];
