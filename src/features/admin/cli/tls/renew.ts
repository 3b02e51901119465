// kornakctl tls renew. Every member checks its new certificates before any member installs one.
import { join, resolve } from 'node:path';
import { oneLine } from '../../../../core/basics/one-line.ts';
import { namedCluster, readExisting } from '../../../../client/read-cluster.ts';
import type { Session } from '../../../../ctl/session.ts';
import { ADMIN_ERRORS } from '../../../../errors/features/admin.ts';
import { ADMIN_API } from '../../api.ts';
import { certificatesIn, summaryOf } from '../../tls/certificates.ts';
import { Refusal } from '../../../../system/refusal.ts';
import { shellQuote } from '../../../../system/shell-quote.ts';
import { ctlOn, type ReachedMember, remoteChannel } from '../admin-client.ts';
import { readPair, tlsDirectory, writePair } from './directory.ts';
import { type Entry, readInventory } from './inventory.ts';
import { expiringAuthority, givenReplacements, issuedReplacements, type Replacement } from './replacements.ts';
import type { RenewFlags } from './command.ts';
import { CTL_ERRORS } from '../../../../errors/ctl.ts';
import { confirmPlan } from '../../../../ctl/confirm-plan.ts';

export async function renew(named: string | undefined, flags: RenewFlags, session: Session): Promise<number> {
  const { terminal } = session;
  const cluster = namedCluster(named, session);
  const { view } = await readExisting(cluster, session);
  const { entries, reached, missing } = await readInventory(view, flags.skip, session);
  if (missing.length > 0) throw new Refusal(ADMIN_ERRORS.membersMissing({ names: missing.join(', ') }));
  const replacements =
    flags.from === undefined
      ? await issuedReplacements(entries, tlsDirectory(cluster, flags.dir), flags, terminal)
      : await givenReplacements(entries, resolve(flags.from), terminal.now());
  await checkAuthorities(entries, replacements, tlsDirectory(cluster, flags.from ?? flags.dir), session);
  if (replacements.length === 0) {
    terminal.out(
      `Not changed: ${entries.length === 0 ? 'the cluster uses no certificate' : 'no certificate needs to be replaced'}`,
    );
    return 0;
  }
  const automatic = replacements.filter((each) => obstacleOf(each, session) === undefined);
  for (const agent of reached) await install(agent, automatic, true, session);
  for (const each of replacements) terminal.out(planLine(each, automatic.includes(each)));
  const declined = CTL_ERRORS.declined({ action: 'renewal' });
  if (!(await confirmPlan({ declined }, flags, terminal))) return 0;
  if (flags.from === undefined) for (const { path, pair } of replacements) await writePair(path, pair);
  await installAll(replacements, { cluster, reached }, session);
  return 0;
}

/** Throws Refusal if a CA is about to expire and there is nothing else to do. */
async function checkAuthorities(
  entries: readonly Entry[],
  replacements: readonly Replacement[],
  dir: string,
  { terminal }: Session,
): Promise<void> {
  const authority = await readPair(join(dir, 'ca'));
  const problem = expiringAuthority(entries, replacements, authority?.certificate ?? '', terminal.now());
  if (problem === undefined) return;
  if (replacements.length === 0) throw new Refusal(problem);
  terminal.talk(`Warning: ${problem.message}; ${problem.hint}`);
}

/** Prints the steps for the certificates that no agent can install, and then throws Refusal. */
async function installAll(
  replacements: readonly Replacement[],
  { cluster, reached }: { readonly cluster: string; readonly reached: readonly ReachedMember[] },
  session: Session,
): Promise<void> {
  const { terminal } = session;
  const automatic = replacements.filter((each) => obstacleOf(each, session) === undefined);
  for (const agent of reached) await install(agent, automatic, false, session);
  if (automatic.length > 0)
    terminal.talk('Other programs that read these files, such as PgBouncer, need a reload of their own.');
  const manual = replacements.filter((each) => !automatic.includes(each));
  for (const each of manual) for (const line of manualSteps(each, cluster, session)) terminal.out(oneLine(line));
  if (manual.length > 0) throw new Refusal(ADMIN_ERRORS.installByHand({ count: manual.length }));
  terminal.out('Success');
}

function obstacleOf({ entry: { agent, blocker } }: Replacement, session: Session): string | undefined {
  const isReachable = agent !== undefined && remoteChannel(session, agent) !== undefined;
  return blocker ?? (isReachable ? undefined : 'the REST API does not use both TLS and authentication');
}

function planLine({ entry, pair, reason }: Replacement, isAutomatic: boolean): string {
  const [summary] = certificatesIn(pair.certificate).map(summaryOf);
  const names = summary === undefined || summary.hosts.length === 0 ? '' : ` for ${summary.hosts.join(', ')}`;
  const next = `the new one is valid${names} until ${summary?.expiresAt.slice(0, 10) ?? ''}`;
  return oneLine(
    `${entry.owner}: replace ${entry.services.join(', ')}${isAutomatic ? '' : ' by hand'} (${reason}); ${next}`,
  );
}

async function install(
  agent: ReachedMember,
  all: readonly Replacement[],
  isDryRun: boolean,
  session: Session,
): Promise<void> {
  const certificates = all
    .filter(({ entry }) => entry.agent === agent)
    .map(({ entry, pair }) => ({ service: entry.services[0], ...pair }));
  if (certificates.length === 0) return;
  await remoteChannel(session, agent)?.(ADMIN_API.installCertificates, { certificates, dry_run: isDryRun });
  if (!isDryRun) session.terminal.out(`${agent.member.name} uses its new certificates`);
}

function manualSteps(replacement: Replacement, cluster: string, session: Session): readonly string[] {
  const { owner, agent, certfile, keyfile } = replacement.entry;
  const { path } = replacement;
  const copies =
    agent === undefined
      ? [`  copy ${path}.crt and ${path}.key over the files that etcd reads; it needs no reload`]
      : certfile === keyfile
        ? [`  put ${path}.crt and ${path}.key together into ${certfile}`]
        : [`  copy ${path}.crt to ${certfile}`, `  copy ${path}.key to ${keyfile}`];
  const reload =
    agent === undefined
      ? []
      : [`  run: ${ctlOn(agent.status)} reload ${shellQuote(cluster)} ${shellQuote(owner)} --force`];
  return [
    `On ${owner}, because ${obstacleOf(replacement, session) ?? ''}. Keep each file's owner and mode:`,
    ...copies,
    ...reload,
  ];
}
