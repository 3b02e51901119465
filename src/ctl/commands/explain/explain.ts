import type { Received } from '../../../api/agent-api.ts';
import { callAgent } from '../../../client/call-agent.ts';
import { spacedJson } from '../../../core/layout/compact-json.ts';
import {
  type FailoverChain,
  failoverChain,
  lastRoleChange,
  type RoleChange,
  type StoredEvent,
} from '../../../core/explain/failover-chain.ts';
import { whyNoPrimary } from '../../../core/explain/no-primary.ts';
import { historyRow } from '../../../core/layout/history-key.ts';
import type { ClusterView, Member } from '../../../core/model/cluster.ts';
import { concernText } from '../../../core/model/fitness.ts';
import { chainFields, chainLines } from './chain-lines.ts';
import { eventFields, factsOf } from '../../../client/event-text.ts';
import { noPrimaryLines } from '../../output/no-primary-lines.ts';
import { namedCluster } from '../../../client/read-cluster.ts';
import { exitAfterReading, type Session, readOrWarn } from '../../session.ts';
import { storedEventsOf } from '../../../api/status/stored-event.ts';
import { leaderLeaseMs } from '../../../core/settings/leader-lease.ts';
import { codeLines } from '../../output/code-lines.ts';
import { pauseAdvice, type PausedLeader, pausedLeader, pausedLeaderText } from '../../../core/explain/paused-leader.ts';

export interface ExplainOptions {
  readonly cluster: string | undefined;
  readonly isJson: boolean;
  /** Show only the steps of the last leader change, with their durations. */
  readonly isChain?: boolean;
}

const BUDGET_MS = 3_000;

/** Explains the last leader change, as events or as timed steps, and shows the timers in effect. */
export async function explain(options: ExplainOptions, session: Session): Promise<number> {
  const cluster = namedCluster(options.cluster, session);
  const { view, events: stored, isAbsent } = await readOrWarn(cluster, session);
  if (isAbsent === true && !options.isJson) return exitAfterReading({ isAbsent }, session);
  const own = await Promise.all(view.members.map((member) => askMember(member, session)));
  const recorded = storedEventsOf([stored(), ...own.map(({ events = [] }) => events)]);
  const change = lastRoleChange(recorded, view.term.value?.name);
  const chain = change && failoverChain(change);
  const findings = { cluster, view, own, change, chain, paused: pausedLeader(recorded, view) };
  const lines = options.isJson ? [spacedJson(documentOf(findings))] : linesOf(findings, options);
  for (const line of lines) session.terminal.out(line);
  return exitAfterReading({ isAbsent }, session);
}

interface Findings {
  readonly cluster: string;
  readonly view: ClusterView;
  readonly own: readonly MemberExplanation[];
  readonly change: RoleChange | undefined;
  readonly chain: FailoverChain | undefined;
  readonly paused: PausedLeader | undefined;
}

function documentOf({ cluster, view, own, change, chain, paused }: Findings): Readonly<Record<string, unknown>> {
  const unready = own.flatMap(({ name, unready_slots: slots }) =>
    slots === undefined ? [] : [[name, slots] as const],
  );
  return {
    cluster,
    leader: view.leader?.name ?? null,
    no_primary: outageFields(view, own),
    chain: chain === undefined ? null : chainFields(chain),
    history: newestHistory(view),
    events: (change?.story ?? []).map(eventFields),
    failsafe: own.flatMap(failsafeLine),
    timers: timers(view),
    ...(paused && { paused_leader: { member: paused.member, pause_tolerance: paused.silentS } }),
    ...(unready.length > 0 && { unready_slots: Object.fromEntries(unready) }),
  };
}

function linesOf(
  { cluster, view, own, change, chain, paused }: Findings,
  { isChain }: ExplainOptions,
): readonly string[] {
  return [
    ...headline(cluster, view, change),
    ...outageLines(cluster, view, own),
    ...view.members.flatMap(reloadLine),
    ...own.flatMap(failsafeLine),
    ...(isChain === true ? chainOrHistory(view, chain) : eventLines(change?.story ?? [])),
    ...(paused === undefined ? [] : [`${pausedLeaderText(paused)}.`, pauseAdvice(paused)]),
    timerLine(view),
  ];
}

/** The events include those that the member could not write to etcd. */
type MemberExplanation = Received<'GET /kornak/explain'> & { readonly name: string };

async function askMember({ name, data }: Member, session: Session): Promise<MemberExplanation> {
  if (data.apiUrl === undefined) return { name };
  const { reply, body } = await callAgent(session, data.apiUrl, 'GET /kornak/explain', { budgetMs: BUDGET_MS });
  if (reply.kind !== 'answered')
    session.terminal.talk(`Warning: could not reach ${name} (${reply.why}); some of its events may be missing`);
  return { ...body, name };
}

/** A Patroni member reports no decision. */
function decisionOf({ name, rule, why, code, hint }: MemberExplanation) {
  return rule === undefined || why === undefined ? [] : [{ name, rule, why, code, hint }];
}

function outageFields(view: ClusterView, own: readonly MemberExplanation[]): Readonly<Record<string, unknown>> | null {
  const outage = whyNoPrimary(view);
  return outage === undefined ? null : { ...outage, members: own.flatMap(decisionOf) };
}

function outageLines(cluster: string, view: ClusterView, own: readonly MemberExplanation[]): readonly string[] {
  const lines = noPrimaryLines(cluster, view);
  const decisions = lines.length === 0 ? [] : own.flatMap(decisionOf);
  return [
    ...lines,
    ...decisions.flatMap((it) => [
      `  ${it.name} (rule ${it.rule}): ${it.why}`,
      ...codeLines(it).map((line) => `  ${line}`),
    ]),
  ];
}

function reloadLine({ name, data }: Member): string | readonly [] {
  const mistake = concernText(data, 'reload');
  return mistake === undefined ? [] : `PostgreSQL on ${name} ignores every reload until this is corrected: ${mistake}`;
}

function failsafeLine({ name, failsafe }: MemberExplanation): string | readonly [] {
  if (failsafe === undefined) return [];
  const { leads, since_ms: sinceMs, leader, promised_ms: grantedMs } = failsafe;
  const seconds = (ms?: number): string => (ms === undefined ? 'an unknown time' : `${(ms / 1000).toFixed(1)} s`);
  return leads === true
    ? `Failsafe mode: ${name} has continued as primary without etcd for ${seconds(sinceMs)}, confirmed by all members in /failsafe`
    : `Failsafe mode: ${name} has confirmed ${leader} as primary and will not be promoted for another ${seconds(grantedMs)}`;
}

function headline(cluster: string, { leader }: ClusterView, change: RoleChange | undefined): readonly string[] {
  const now = leader === undefined ? 'no leader' : `${leader.name} is the leader`;
  if (change === undefined) return [`Cluster ${cluster}: ${now}. No leader change is recorded.`];
  const { taken, story } = change;
  const [cause] = story;
  return [
    `Cluster ${cluster}: ${now}. Last leader change at ${taken.wallAt}, by rule ${taken.rule}: ${taken.text}`,
    ...(cause === undefined || cause === taken
      ? []
      : [`It began with rule ${cause.rule} on ${cause.member}: ${cause.text}`]),
  ];
}

/** Events are best effort, but the term and /history always record the leader and its timeline. */
function chainOrHistory(view: ClusterView, chain: FailoverChain | undefined): readonly string[] {
  const { value: term } = view.term;
  const newest = view.history.value?.at(-1);
  const isOfThisTerm = term === undefined || chain === undefined || term.name === chain.leader;
  const gap = isOfThisTerm
    ? []
    : [
        `${term.name} became the leader later, on timeline ${term.timeline}; the events of that change were not recorded`,
      ];
  const row =
    newest?.at === undefined
      ? []
      : [
          `/history: timeline ${newest.timeline} ended at ${newest.at}, new leader ${newest.newLeader ?? 'unknown'}: ${newest.reason}`,
        ];
  return [...(chain === undefined ? [] : chainLines(chain)), ...gap, ...row];
}

function newestHistory({ history }: ClusterView): readonly unknown[] | null {
  const newest = history.value?.at(-1);
  return newest === undefined ? null : historyRow(newest);
}

function eventLines(story: readonly StoredEvent[]): readonly string[] {
  const startMs = story[0]?.wallMs ?? 0;
  const nameWidth = Math.max(0, ...story.map(({ member }) => member.length));
  return story.flatMap(({ wallMs, member, rule, text, evidence, code, hint }) => {
    const after = `+${((wallMs - startMs) / 1000).toFixed(3)} s`.padStart(12);
    const facts = factsOf(evidence);
    const line = `${after}  ${member.padEnd(nameWidth)}  ${rule.padEnd(4)}  ${text}`;
    const details = [...(facts.length === 0 ? [] : [`  ${facts.join(', ')}`]), ...codeLines({ code, hint })];
    return [line, ...details.map((detail) => ' '.repeat(20 + nameWidth) + detail)];
  });
}

/** Keyed by setting name, in seconds. */
function timers({ config }: ClusterView): Readonly<Record<string, number>> {
  const { value } = config;
  if (value === undefined) return {};
  return {
    leader_ttl: leaderLeaseMs(value) / 1000,
    ttl: value.ttlMs / 1000,
    loop_wait: value.loopWaitMs / 1000,
    retry_timeout: value.retryTimeoutMs / 1000,
    health_timeout: value.healthTimeoutMs / 1000,
    ...(value.pauseToleranceMs > 0 && { pause_tolerance: value.pauseToleranceMs / 1000 }),
    primary_start_timeout: value.primaryStartTimeoutMs / 1000,
    primary_stop_timeout: value.primaryStopTimeoutMs / 1000,
  };
}

function timerLine(view: ClusterView): string {
  const all = Object.entries(timers(view)).map(([name, seconds]) => `${name} ${seconds} s`);
  return all.length === 0 ? 'Timers: there is no dynamic configuration' : `Timers: ${all.join(', ')}`;
}
