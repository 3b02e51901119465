// The expiry of certificates and of their CA.
import { CERTIFICATE_WARNING_DAYS } from '../../../config/features/alerts.ts';
import { DAY_MS } from '../../../core/basics/magnitudes.ts';
import { durationText } from '../../../core/model/units.ts';
import { REPLACE_AUTHORITY_BEFORE_MS } from '../../admin/tls/certificates.ts';
import { assessed, type Assessment, type Conditions, type Fix, type Symptom, wholeCluster } from '../condition.ts';
import { DASHBOARD_SETTING, type Expiry, isAuthoritySetting } from '../facts/certificates.ts';
import { bySetup, ctl, restartEtcd } from '../fixes.ts';
import { limitsOf, type MemberSnapshot, type Snapshot } from '../snapshot.ts';

const CRITICAL_MS = 7 * DAY_MS;
const WARNING_MS_MIN = 14 * DAY_MS;
const CERTIFICATE = {
  about: 'member',
  ids: ['certificate-expiring'],
  hint: 'renew the certificate; "kornakctl doctor" says how',
} as const;
/** etcd's certificates belong to the cluster. */
const CLUSTER: MemberSnapshot = { name: '' };

interface Certificate extends Expiry {
  readonly place: string;
  /** Empty for one that a server presents. */
  readonly setting: string;
}

/** It comes first in the catalog, because an expired certificate looks like an outage of etcd or of the members. */
export const EXPIRED_CERTIFICATE_CONDITIONS = {
  certificate_expired: {
    ...CERTIFICATE,
    title: 'certificate expired',
    severity: 'critical',
    hurtsClients: true,
    detect: (snapshot) => {
      const found = expiring(snapshot, (it) => (it.setting === DASHBOARD_SETTING ? -Infinity : 0));
      return snapshot.isFromSetup === true ? belowFirst(found) : found;
    },
  },
} satisfies Conditions;

export const CERTIFICATE_CONDITIONS = {
  certificate_expiry_imminent: {
    ...CERTIFICATE,
    title: 'certificate about to expire',
    severity: 'critical',
    detect: (snapshot) =>
      expiring(snapshot, (it, limitMs) =>
        it.setting === DASHBOARD_SETTING ? -Infinity : Math.min(CRITICAL_MS, limitMs),
      ),
  },
  certificate_expiring: {
    ...CERTIFICATE,
    title: 'certificate expiring',
    severity: 'warning',
    detect: (snapshot) =>
      expiring(snapshot, (it, limitMs) =>
        limitMs === CERTIFICATE_WARNING_DAYS * DAY_MS
          ? Math.max(WARNING_MS_MIN, withinLastQuarter(it, limitMs))
          : limitMs,
      ),
  },
  ca_expiring: {
    title: 'CA expiring',
    severity: 'warning',
    about: 'cluster',
    hint: 'replace the CA, and give the new one to every client; "kornakctl doctor" says how',
    detect: wholeCluster((snapshot) => {
      const due = authoritiesIn(snapshot).filter(
        (it) => Date.parse(it.expires_at) - snapshot.nowMs < withinLastQuarter(it, REPLACE_AUTHORITY_BEFORE_MS),
      );
      if (due.length === 0 && !snapshot.members.some((member) => isComplete(member, snapshot))) return undefined;
      return [...new Map(due.map((it) => [`${it.subject} ${it.expires_at}`, it])).values()].map((it) => ({
        ...symptomOf(it, snapshot),
        ...authorityReplacement(snapshot),
      }));
    }),
  },
} satisfies Conditions;

/** Whether etcd presents an expired certificate, or an agent has one for etcd. */
export function hasExpiredEtcdCertificate(snapshot: Snapshot): boolean {
  const ofAgents = snapshot.members.flatMap((member) => certificatesOf(member, snapshot));
  return [...certificatesOf(CLUSTER, snapshot), ...ofAgents.filter(({ setting }) => setting.startsWith('etcd3.'))].some(
    (it) => Date.parse(it.expires_at) < snapshot.nowMs,
  );
}

/** Shortens the warning for a short-lived certificate. Tools usually renew one when a third of its lifetime is left. */
function withinLastQuarter({ valid_from: from, expires_at: to }: Expiry, limitMs: number): number {
  return from === undefined ? limitMs : Math.min(limitMs, (Date.parse(to) - Date.parse(from)) / 4);
}

/** A server keeps presenting an old certificate until it is reloaded. */
function certificatesOf({ name, facts }: MemberSnapshot, snapshot: Snapshot): readonly Certificate[] {
  const inFiles = (facts?.certificates ?? []).map((it) => ({ ...it, place: `${it.path} (${it.setting}) on ${name}` }));
  const served = (snapshot.certificates ?? [])
    .filter((it) => (it.member ?? '') === name && !inFiles.some((file) => file.expires_at === it.expires_at))
    .map((it) => ({ ...it, setting: '', place: `the certificate presented by ${name || 'etcd'} at ${it.url}` }));
  return [...inFiles, ...served];
}

function authoritiesIn(snapshot: Snapshot): readonly Certificate[] {
  return snapshot.members
    .flatMap((member) => certificatesOf(member, snapshot))
    .filter(({ setting }) => isAuthoritySetting(setting));
}

/** Only a running server names its own certificate. */
function isComplete({ name, facts }: MemberSnapshot, { certificates }: Snapshot): boolean {
  return Boolean(name === '' ? certificates : facts?.postgres && !facts.unreadable?.certificates.length);
}

/** Finds the certificates with less time left than `marginOf` gives them. `limitMs` is the member's `certificate_expiry`. */
function expiring(snapshot: Snapshot, marginOf: (it: Certificate, limitMs: number) => number): readonly Assessment[] {
  return [CLUSTER, ...snapshot.members].flatMap((member) => {
    const limitMs = limitsOf(snapshot, member.name).certificateExpiryMs;
    const found = certificatesOf(member, snapshot)
      .filter((it) => Date.parse(it.expires_at) - snapshot.nowMs < marginOf(it, limitMs))
      .map((it) => ({ ...symptomOf(it, snapshot), ...renewal(it, member.name, snapshot) }));
    return assessed(member.name, found.length > 0 || isComplete(member, snapshot) ? found : undefined);
  });
}

/** Setup's certificates expire together, and one command replaces them. Those with the first one's fix are shown below it. */
function belowFirst(found: readonly Assessment[]): readonly Assessment[] {
  const { member, symptoms: [first] = [] } = found.find(({ symptoms }) => symptoms.length > 0) ?? {};
  const causes = [`certificate_expired/${member}`];
  return found.map((each) => ({
    ...each,
    symptoms: each.symptoms.map((it) => (it !== first && it.fix === first?.fix ? { ...it, causes } : it)),
  }));
}

function symptomOf({ place, subject, setting, expires_at: at }: Certificate, { nowMs }: Snapshot): Symptom {
  const leftMs = Date.parse(at) - nowMs;
  const effect = setting === DASHBOARD_SETTING ? '; this affects only browsers' : '';
  return {
    topic: place,
    summary: `${place} ${leftMs > 0 ? `expires in ${durationText(leftMs)}, at ${at}` : `expired at ${at}`}${effect}`,
    evidence: [`${subject || 'it'} is valid until ${at}`],
  };
}

function authorityReplacement({ isFromSetup }: Snapshot): Fix {
  const fix = 'No certificate works after its CA has expired. Replace the CA, and give the new one to every client.';
  if (isFromSetup !== true) return { fix };
  return {
    fix: `${fix} Run the command where you keep the cluster file.`,
    commands: [ctl('setup', 'replace-ca', 'cluster.yml')],
  };
}

function renewal({ expires_at: at }: Certificate, member: string, snapshot: Snapshot): Fix {
  const managed =
    snapshot.isFromSetup === true && authoritiesIn(snapshot).some((it) => it.expires_at === at)
      ? authorityReplacement(snapshot)
      : bySetup(
          snapshot,
          'Setup renews the certificates that it has issued. For its CA, use "kornakctl setup replace-ca".',
        );
  if (member !== '')
    return {
      fix: `Replace the certificate on ${member}, and reload the member.`,
      commands: [ctl('reload', snapshot.cluster, member)],
      ...managed,
    };
  const fix = "Replace the certificate on etcd's host, and restart etcd there.";
  return { fix, commands: [restartEtcd(snapshot)], ...(snapshot.hasSetupEtcd && managed) };
}
