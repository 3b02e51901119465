// `kornakctl setup replace-ca`. Each phase is an ordinary plan, made with other certificates.
import { createReadStream } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import type { Terminal } from '../ctl/terminal/terminal.ts';
import { ADMIN_ERRORS } from '../errors/features/admin.ts';
import { SETUP_ERRORS } from '../errors/features/setup.ts';
import {
  certificateDefect,
  certificatesIn,
  checkAuthority,
  type KeyPair,
  RENEW_BEFORE_MS,
} from '../features/admin/tls/certificates.ts';
import { decodeText } from '../system/decode-text.ts';
import { readInput } from '../system/read-input.ts';
import { Refusal } from '../system/refusal.ts';
import { shellQuote } from '../system/shell-quote.ts';
import { hostsWith } from './cluster-file/cluster-spec.ts';
import { readClusterFile } from './cluster-file/read-cluster-file.ts';
import {
  type CaReplacement,
  hasExpired,
  type Phase,
  PHASES,
  replacementIn,
  replacementRecord,
} from './credentials/ca-replacement.ts';
import { type Secrets, vitalCertificatesOf } from './render/secrets.ts';
import { accessing } from './cluster-file/accessing.ts';
import { secretsDirOf } from './credentials/directory.ts';
import { loadSecrets, storeSecrets } from './credentials/store.ts';
import { recoverSecrets } from './credentials/from-hosts.ts';
import { ownFile } from './observe/facts.ts';
import { jsonOf, kornakctl } from './observe/live-cluster.ts';
import { answerOf, type Observer } from './observe/observe.ts';
import { carryOut } from './reconcile/plan-and-apply.ts';
import { confirmPlan } from '../ctl/confirm-plan.ts';
import { versionChange } from './plan/major-upgrade.ts';
import { planLines, summaryLines } from './plan/plan-text.ts';
import { type Prepared, preparePlan, readHosts } from './reconcile/prepare-plan.ts';
import { withConnections } from './remote/connections.ts';
import { UNITS } from './render/layout.ts';
import { createAuthority, issueCertificate } from '../features/admin/tls/authority.ts';
import { unreadyHosts } from './reconcile/replace-passwords.ts';
import type { ReplaceCaInput } from './commands.ts';

export interface ReplaceCaOptions extends ReplaceCaInput {
  /** The command that runs this, and has shown a plan of its own. */
  readonly partOf?: string;
}

interface Run {
  readonly options: ReplaceCaOptions;
  readonly replacement: CaReplacement;
  readonly observer: Observer;
  readonly terminal: Terminal;
}

const TITLES: Readonly<Record<Phase, string>> = {
  trust: 'trust the new CA beside the old one',
  issue: 'install certificates from the new CA; clients that do not trust it can no longer connect',
  retire: 'stop trusting the old CA',
};
const STATUS_MS = 60_000;
const TLS_STATUS = z.array(z.object({ host: z.string(), services: z.array(z.string()), status: z.string() }));

export async function replaceCa(options: ReplaceCaOptions, terminal: Terminal): Promise<number> {
  const { dir, outcome } = await advanceCaReplacement(options, terminal);
  const bundle = shellQuote(join(dir, 'ca.crt'));
  if (outcome === 'replaced')
    terminal.out(
      `The CA is replaced. ${bundle} now has only the new one. Give it to the clients, and back up ${shellQuote(dir)} again.`,
    );
  if (outcome === 'trusted') {
    terminal.out(`All hosts trust both CAs. Give ${bundle}, which has both, to every client. Then run:`);
    terminal.out(`  kornakctl setup replace-ca ${shellQuote(options.file)} --finish`);
  }
  return 0;
}

/** Runs the current phase, or with `finish` all that remain. */
export async function advanceCaReplacement(
  options: ReplaceCaOptions,
  terminal: Terminal,
): Promise<{ readonly dir: string; readonly outcome: 'shown' | 'trusted' | 'replaced' }> {
  const spec = await readClusterFile(options.file);
  const dir = secretsDirOf(options.file, spec.name);
  const saved = await loadSecrets(dir, spec);
  const hosts = saved.has('ca.key')
    ? []
    : await withConnections(spec.ssh, false, (shellFor) => readHosts(spec.hosts, { spec, shellFor }, terminal));
  const cannotRenew = hosts.some((host) =>
    vitalCertificatesOf(host, spec).some(({ path }) =>
      hasExpired(ownFile(host.facts, `${path}.crt`) ?? '', terminal.now()),
    ),
  );
  const stored = recoverSecrets(saved, spec, hosts);
  const chosen = await chooseReplacement(options, { cluster: spec.name, dir, stored }, terminal.now());
  const replacement: CaReplacement = cannotRenew ? { ...chosen, phase: 'retire', isAtOnce: true } : chosen;
  const phases = options.finish === true ? PHASES.slice(PHASES.indexOf(replacement.phase)) : [replacement.phase];
  const isExpired = replacement.isAtOnce === true || hasExpired(replacement.previous.certificate, terminal.now());
  const isApplied = await withConnections(spec.ssh, false, async (shellFor) => {
    const run = { options, replacement, observer: { spec, shellFor }, terminal };
    if (isExpired) return replaceAtOnce(run);
    for (const phase of phases) if (!(await runPhase(phase, run))) return false;
    return true;
  });
  if (!isApplied) return { dir, outcome: 'shown' };
  if (!isExpired && phases.at(-1) !== 'retire') return { dir, outcome: 'trusted' };
  await storeSecrets(dir, spec, replacementRecord(replacement, 'done'));
  return { dir, outcome: 'replaced' };
}

/** The one in progress, or a new one. */
export async function chooseReplacement(
  options: ReplaceCaOptions,
  { cluster, dir, stored }: { readonly cluster: string; readonly dir: string; readonly stored: Secrets },
  now: Date,
): Promise<CaReplacement> {
  const current = replacementIn(stored, dir);
  const given = await givenAuthority(options, now);
  if (current !== undefined) {
    if (given !== undefined && given.certificate !== current.next.certificate)
      throw new Refusal(SETUP_ERRORS.otherReplacement());
    return current;
  }
  if (options.finish === true) throw new Refusal(SETUP_ERRORS.noReplacement());
  const previous = { certificate: stored.get('ca.crt') ?? '', key: stored.get('ca.key') ?? '' };
  if (previous.certificate === '')
    throw new Refusal(SETUP_ERRORS.cannotAccess({ path: dir, detail: 'it has no ca.crt' }));
  const next = given ?? (await createAuthority(cluster, now));
  if (hasExpired(previous.certificate, now)) return { phase: 'retire', previous, next };
  if (certificatesIn(previous.certificate)[0]?.publicKey.equals(checkAuthority(next, now)[0].publicKey))
    throw new Refusal(ADMIN_ERRORS.unusableAuthority({ reason: 'it has the same key as the current CA' }));
  return { phase: 'trust', previous, next };
}

/** Tries it out, because the first real certificate is issued only in the second phase. */
async function givenAuthority({ caCert, caKey }: ReplaceCaOptions, now: Date): Promise<KeyPair | undefined> {
  if (caCert === undefined || caKey === undefined) return undefined;
  const read = async (path: string): Promise<string> =>
    decodeText(await accessing(path, () => readInput(createReadStream(path), path)), path);
  // The certificate's file may hold the key too, which must not reach the hosts.
  const authority = { certificate: certificatesIn(await read(caCert)).join(''), key: await read(caKey) };
  const sample = await issueCertificate(authority, { commonName: 'sample', hosts: [] }, now);
  const later = new Date(now.getTime() + RENEW_BEFORE_MS);
  if (certificateDefect(sample, { hosts: [], authorities: authority.certificate, now: later }) === undefined)
    return authority;
  const reason = 'it must be valid for 90 more days, and its file must include its issuers up to the root';
  throw new Refusal(ADMIN_ERRORS.unusableAuthority({ reason }));
}

function prepareWith(unsaved: Secrets, { options, observer, terminal }: Run): Promise<Prepared> {
  const { file, dryRun, allowOlderKornakctl, allowOlderSecrets } = options;
  return preparePlan(
    { file, unsaved, dryRun, allowOlderKornakctl, allowOlderSecrets, keepsOldLookup: true },
    observer,
    terminal,
  );
}

/** Returns false if it only showed the plan. */
async function runPhase(phase: Phase, run: Run): Promise<boolean> {
  const { replacement, observer, terminal } = run;
  const record = replacementRecord(replacement, phase);
  const prepared = await prepareWith(record, run);
  checkSameVersion(prepared);
  checkReady(prepared);
  if (phase === 'retire' && replacement.phase !== phase) await checkServed(observer, prepared.base.secrets);
  const hasSteps = prepared.plan.stages.length > 0;
  terminal.out(
    `Phase ${PHASES.indexOf(phase) + 1} of ${PHASES.length}: ${TITLES[phase]}${hasSteps ? '' : ' (complete)'}`,
  );
  return (await showAndApply(prepared, record, run)) || (!hasSteps && phase !== 'retire');
}

/** Nothing trusts an expired CA, so the phases would keep no connection working. Returns false if it only showed the plan. */
async function replaceAtOnce(run: Run, mayRepeat = true): Promise<boolean> {
  const record = replacementRecord(run.replacement, 'retire');
  const prepared = await prepareWith(record, run);
  checkSameVersion(prepared);
  if (mayRepeat) run.terminal.out('The certificates have expired, so the CA is replaced in one phase.');
  if (!(await showAndApply(prepared, record, run))) return false;
  // An incomplete plan only brings the cluster back. Reloads may be left from an interrupted run.
  if (!prepared.plan.isComplete && mayRepeat) return replaceAtOnce(run, false);
  await checkServed(run.observer, prepared.base.secrets);
  return true;
}

/** Returns false in a dry run. */
async function showAndApply(
  prepared: Prepared,
  record: Secrets,
  { options, observer, terminal }: Run,
): Promise<boolean> {
  const { plan, secretsDir } = prepared;
  if (options.partOf === undefined)
    for (const line of [...planLines(plan, false), ...summaryLines(prepared)]) terminal.out(line);
  if (!prepared.base.secrets.has('ca.key') && options.finish !== true)
    terminal.talk(
      `Warning: ${secretsDir} lacks the CA's key. If you only need that key, get the secrets from a colleague instead: a new CA cuts off every client that keeps the old ca.crt.`,
    );
  const asked = { needsAnswer: plan.stages.length > 0, declined: SETUP_ERRORS.declined() };
  if (!(await confirmPlan(asked, options, terminal))) return false;
  await storeSecrets(secretsDir, observer.spec, record);
  await carryOut(prepared, observer.shellFor, terminal, options.partOf ?? 'replace-ca');
  return true;
}

function checkSameVersion({ base, observation }: Prepared): void {
  const change = versionChange(base.spec, observation);
  if (change !== undefined)
    throw new Refusal(
      SETUP_ERRORS.versionChange({
        ...change,
        reason: 'this command only replaces certificates',
        remedy: 'set postgresql.version back, or run "kornakctl setup apply" first',
      }),
    );
}

function checkReady(prepared: Prepared): void {
  const names = unreadyHosts(prepared);
  if (names !== '') throw new Refusal(SETUP_ERRORS.notReadyForCa({ names }));
}

/** A reload can fail without an error, so this asks which certificates the servers present. */
export async function checkServed(observer: Observer, secrets: Secrets): Promise<void> {
  await checkNodes(observer);
  await checkPoolers(observer, secrets);
}

async function checkNodes({ spec, shellFor }: Observer): Promise<void> {
  const nodes = hostsWith('database', spec.hosts);
  const result = nodes[0] && (await shellFor(nodes[0]).run(kornakctl('tls', 'status', '--json'), STATUS_MS));
  const rows = result?.kind === 'exited' ? TLS_STATUS.safeParse(jsonOf(result.stdout)).data : [];
  const services = spec.adopt?.hasRestTls === false ? ['postgresql'] : ['postgresql', 'restapi'];
  for (const { name } of nodes)
    for (const service of services) {
      const { status = 'it did not answer' } =
        rows?.find((row) => row.host === name && row.services.includes(service)) ?? {};
      if (status !== 'ok')
        throw new Refusal(SETUP_ERRORS.certificateNotServed({ name, service, status, unit: UNITS.agent }));
    }
}

async function checkPoolers({ spec, shellFor }: Observer, secrets: Secrets): Promise<void> {
  const handshake = `timeout 20 openssl s_client -starttls postgres -connect 127.0.0.1:${spec.proxy.poolPort}`;
  for (const host of hostsWith('proxy', spec.hosts)) {
    const [served] = certificatesIn(await answerOf(shellFor(host), handshake));
    const [wanted] = certificatesIn(secrets.get(`hosts/${host.name}/postgresql.crt`) ?? '');
    if (served !== undefined && served.fingerprint256 === wanted?.fingerprint256) continue;
    const status = served === undefined ? 'it did not answer' : 'it presents another certificate';
    throw new Refusal(
      SETUP_ERRORS.certificateNotServed({ name: host.name, service: 'PgBouncer', status, unit: UNITS.pgbouncer }),
    );
  }
}
