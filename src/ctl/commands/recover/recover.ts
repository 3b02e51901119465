// Plans recovery for a cluster without a leader: compares the members' data and shows which one can be promoted.
import { spacedJson } from '../../../core/layout/compact-json.ts';
import type { ClusterView } from '../../../core/model/cluster.ts';
import { positionToText } from '../../../core/model/lsn.ts';
import {
  lostEtcdAdvice,
  planRecovery,
  type RecoveryFacts,
  type RecoveryPlan,
} from '../../../core/explain/recovery-plan.ts';
import { type RecoveryAdvice, recoveryAdvice } from '../../../core/explain/recovery-advice.ts';
import { namedCluster, tryRead, noSuchCluster } from '../../../client/read-cluster.ts';
import { prettyTable } from '../../output/pretty-table.ts';
import { type RecoveryAnswer, gatherAll } from './recovery-facts.ts';
import { Refusal } from '../../../system/refusal.ts';
import type { Session } from '../../session.ts';
import { CTL_ERRORS } from '../../../errors/ctl.ts';
import { formatProblem } from '../../../errors/problem.ts';

export interface RecoverOptions {
  readonly cluster: string | undefined;
  /** The command only prints a plan. The operator runs it. */
  readonly isPlan: boolean;
  readonly isJson: boolean;
  /** REST API addresses of members that have no key in etcd. */
  readonly urls: readonly string[];
}

interface Found {
  readonly cluster: string;
  readonly isAbsent: boolean;
  /** The primary that a member currently confirms in failsafe mode. */
  readonly failsafeLeader: string | undefined;
  /** Undefined if etcd is unreachable. */
  readonly view: ClusterView | undefined;
  readonly etcdError: string | undefined;
  readonly facts: readonly RecoveryFacts[];
  readonly silent: readonly Extract<RecoveryAnswer, { kind: 'silent' }>[];
  readonly plan: RecoveryPlan;
  readonly advice: RecoveryAdvice | undefined;
}

/** Changes nothing. Exits with 0 if there is a safe candidate or a running primary, and with 1 otherwise. */
export async function recover(options: RecoverOptions, session: Session): Promise<number> {
  if (!options.isPlan) throw new Refusal(CTL_ERRORS.planRequired());
  const cluster = namedCluster(options.cluster, session);
  const found = await find(cluster, options.urls, session);
  if (found.isAbsent) {
    const problem = await noSuchCluster(cluster, session);
    // If members of that name answer, etcd has lost its data and the plan is still useful.
    if (found.facts.length === 0 && !options.isJson) throw new Refusal(problem);
    session.terminal.talk(formatProblem(problem));
  }
  for (const line of options.isJson ? [spacedJson(fields(found))] : lines(found)) session.terminal.out(line);
  return found.plan.winner === undefined ? 1 : 0;
}

async function find(cluster: string, urls: readonly string[], session: Session): Promise<Found> {
  const reading = await tryRead(cluster, session);
  const { view, etcdError } =
    'why' in reading ? { view: undefined, etcdError: reading.why } : { view: reading.view, etcdError: undefined };
  const own = session.ownApiUrl === undefined ? [] : [session.ownApiUrl];
  const gathered = await gatherAll(cluster, view, [...own, ...urls], session);
  const facts = new Map(
    gathered.flatMap((each) => (each.kind === 'facts' ? [[each.facts.name, each.facts] as const] : [])),
  );
  const silent = gathered
    .filter((each) => each.kind === 'silent')
    .filter((each) => each.name === undefined || !facts.has(each.name));
  const [failsafeLeader] = gathered.flatMap((each) => (each.kind === 'facts' ? (each.failsafeLeader ?? []) : []));
  const silentNames = silent.flatMap(({ name }) => name ?? []);
  const plan = withFailsafe(planRecovery([...facts.values()], view, silentNames), failsafeLeader);
  return {
    cluster,
    isAbsent: 'view' in reading && reading.isAbsent === true,
    failsafeLeader,
    view,
    etcdError,
    facts: [...facts.values()],
    silent,
    plan,
    advice: failsafeLeader === undefined ? recoveryAdvice(plan, [...facts.values()], view) : undefined,
  };
}

/** A primary in failsafe mode may accept writes even if it has no key in etcd and kornakctl cannot reach it. */
function withFailsafe(plan: RecoveryPlan, leader: string | undefined): RecoveryPlan {
  if (leader === undefined || plan.winner === leader) return plan;
  const why = `${leader} may still be accepting writes in failsafe mode, so no other member can be promoted`;
  return { winner: undefined, why, missing: leader, fallback: undefined };
}

function failoverCommand(cluster: string, member: string): string {
  return `kornakctl failover ${cluster} --candidate ${member} --force`;
}

function bringBackText(cluster: string, candidate: string, unseen: readonly string[]): string {
  const names = unseen.join(', ');
  return [
    `Bring back ${names}, which may have the data that ${candidate} has lost. When every member answers, run this command again.`,
    `Only if ${names} ${unseen.length === 1 ? 'is' : 'are'} gone for good, promote ${candidate} with "${failoverCommand(cluster, candidate)}".`,
    `If ${names} returned after that, the data there would be overwritten with the data of ${candidate}.`,
  ].join('\n');
}

/** pg_ctl takes no lock. A server that is killed for that can restart as a standby that accepts no connections again. */
function aroundPgCtl(cluster: string, steps: readonly string[]): string {
  return [
    'First make sure that the former primary stays off, and stop the applications. Until the last step, a commit would have only one copy.',
    `Run "kornakctl pause ${cluster} --wait". Outside maintenance mode, an agent kills a server that is promoted by hand.`,
    ...steps,
    `As soon as "kornakctl list" shows the new leader, run "kornakctl resume ${cluster} --wait".`,
  ].join('\n');
}

function promotionLine({ cluster, facts }: Found, member: string): string {
  const command = facts.find(({ name }) => name === member)?.promoteCommand;
  return command === undefined
    ? `To promote ${member} now, run: ${failoverCommand(cluster, member)}`
    : `To promote ${member} now, run this on its machine as the owner of its data directory: ${command}`;
}

/** A failover cannot promote a rival that accepts connections either, because it needs the votes of the others. */
function rivalLine(found: Found, member: string): string {
  return found.facts.find(({ name }) => name === member)?.promoteCommand === undefined
    ? `To promote ${member} now, run this on its machine in psql, as a superuser: SELECT pg_promote();`
    : promotionLine(found, member);
}

function comparisonText(found: Found, rivals: readonly string[]): string {
  return aroundPgCtl(found.cluster, [
    `Run "kornak --wal-position FILE" as root on each of ${rivals.join(', ')}. FILE is the member's configuration, usually /etc/kornak/kornak.yml.`,
    'Promote only the member with the highest timeline, and then the highest LSN. Do not choose by the table or by the server log.',
    'Both halves of an LSN are hexadecimal numbers, so 0/10000028 is higher than 0/FFFFF28.',
    ...rivals.map((name) => rivalLine(found, name)),
  ]);
}

function adviceText(found: Found, { kind, member }: RecoveryAdvice): string {
  const { cluster, facts, plan } = found;
  if (kind === 'compare') return comparisonText(found, plan.rivals ?? []);
  if (kind === 'open')
    return `${member} has replayed its WAL but accepts no connections, so it cannot be elected.\n${aroundPgCtl(cluster, [promotionLine(found, member)])}`;
  if (kind === 'await') return bringBackText(cluster, member, plan.unseen ?? []);
  if (kind === 'promote') return promotionLine(found, member);
  const again = 'If the cluster then has no primary, run this command again.';
  const why = facts.find(({ name }) => name === member)?.why ?? 'nothing';
  return kind === 'start'
    ? `${member} cannot be promoted until its PostgreSQL runs. Its agent reports: ${why}\nRemove any cause that this names. ${again}`
    : `To let ${member} take over, remove nofailover or failover_priority from the tags in its configuration, and run: kornakctl reload ${cluster} ${member} --force\n${again}`;
}

function lines(found: Found): readonly string[] {
  const { plan, view, etcdError, failsafeLeader } = found;
  const { winner } = plan;
  const risky = plan.fallback ?? plan.tagged;
  const isPrimary = found.facts.some(({ name, server }) => name === winner && server === 'primary');
  return [
    table(found),
    ...(etcdError === undefined
      ? []
      : [`Warning: ${etcdError}. No member can be promoted until etcd is available again.`]),
    ...(failsafeLeader === undefined
      ? []
      : [`${failsafeLeader} continues as primary in failsafe mode. Restore its access to etcd.`]),
    ...found.silent.map(({ name, url, why }) => `No data from ${name ?? url}: ${why}`),
    ...etcdLines(view),
    '',
    winner === undefined
      ? `No safe candidate: ${plan.why}.`
      : `${isPrimary ? 'Running primary' : 'Safe candidate'}: ${winner} (${plan.why}).`,
    ...(plan.missing === undefined ? [] : [`Missing: ${plan.missing}.`]),
    ...(risky?.price === undefined ? [] : [`Candidate with possible data loss: ${risky.name} (${risky.price}).`]),
    ...(isPrimary ? [] : decisionLines(found)),
    lastLine(found),
  ];
}

function lastLine(found: Found): string {
  const { advice, etcdError } = found;
  if (advice !== undefined) return adviceText(found, advice);
  return etcdError === undefined ? 'There is no command to run.' : lostEtcdAdvice(false);
}

function table({ cluster, facts }: Found): string {
  const columns = ['Member', 'Server', 'pg_control', 'WAL position', 'Priority', 'System identifier'].map((title) => ({
    title,
  }));
  const rows = facts.map((each) => [
    each.name,
    each.server,
    each.controlState ?? '',
    each.position === undefined ? '' : `${each.isExact ? '' : 'at least '}${positionToText(each.position)}`,
    each.neverLeader === undefined ? String(each.priority) : 'not eligible',
    each.systemId ?? '',
  ]);
  return prettyTable(columns, rows, ` Cluster: ${cluster} `);
}

function etcdLines(view: ClusterView | undefined): readonly string[] {
  const last = view?.last.value;
  if (view === undefined) return [];
  const led =
    view.term.value === undefined
      ? []
      : [
          `${view.leader?.name ?? view.term.value.name} ${view.leader === undefined ? 'was the last leader' : 'is the leader'}.`,
        ];
  const reported =
    last === undefined
      ? []
      : [
          `Last published position: ${positionToText(last)} by ${last.name}${last.final ? ', after a clean shutdown' : ''}.`,
        ];
  const { leader, voters, quorum } = view.sync.value;
  const sync =
    leader === undefined
      ? []
      : [`/sync: leader ${leader}, synchronous ${voters.join(', ') || 'none'}, quorum ${quorum}.`];
  return [...led, ...reported, ...sync];
}

function decisionLines({ facts, view }: Found): readonly string[] {
  if (view?.leader !== undefined) return [];
  const reported = facts.flatMap(({ name, why }) => (why === undefined ? [] : [`  ${name}: ${why}`]));
  return reported.length === 0 ? [] : ['Why no member is promoted automatically:', ...reported];
}

function fields(found: Found): Readonly<Record<string, unknown>> {
  const { cluster, view, etcdError, facts, silent, plan, advice, failsafeLeader } = found;
  return {
    cluster,
    leader: view?.leader?.name ?? null,
    failsafe_leader: failsafeLeader ?? null,
    store: etcdError ?? 'answers',
    members: facts.map(({ position, ...each }) => ({ ...each, timeline: position?.timeline, lsn: position?.lsn })),
    silent: silent.map(({ name, url, why }) => ({ name: name ?? null, url, why })),
    winner: plan.winner ?? null,
    why: plan.why,
    missing: plan.missing ?? null,
    fallback: plan.fallback ?? null,
    command: advice?.kind === 'promote' ? failoverCommand(cluster, advice.member) : null,
    advice: advice === undefined ? null : adviceText(found, advice),
  };
}
