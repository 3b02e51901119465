// The conditions that start from what the applications experience, whatever its cause. The leader's load history judges them.
import { type Conditions, type Symptom, type Symptoms, wholeCluster } from '../condition.ts';
import type { MemberFacts } from '../facts/member-facts.ts';
import type { Breakage, Silence, Trouble } from '../facts/trends.ts';
import { ctl, sessionCommands } from '../fixes.ts';
import type { Snapshot } from '../snapshot.ts';
import { exhaustedSequences } from './schema.ts';

export const APPLICATION_CONDITIONS = {
  requests_failing: {
    title: 'requests fail or queue',
    severity: 'critical',
    about: 'cluster',
    hint: 'find out what has changed, such as a deploy, a migration or a job; "kornakctl stats load" shows the queries and the blockers',
    hurtsClients: true,
    // The trouble has lasted a minute already.
    delay: 'none',
    heldWith: 'no_primary',
    detect: wholeCluster(troubleOnLeader),
  },
  always_failing: {
    title: 'statement or login always fails',
    severity: 'warning',
    about: 'cluster',
    hint: 'find out what has changed, such as a deploy, a migration or a password; "kornakctl logs" shows the errors',
    hurtsClients: true,
    // The failures have lasted two minutes already.
    delay: 'none',
    heldWith: 'no_primary',
    detect: wholeCluster(breakagesOnLeader),
  },
  application_silent: {
    title: 'application silent',
    severity: 'warning',
    about: 'cluster',
    hint: 'check that the application runs, and try to connect from its machine. This warning ends after an hour, even if the application is still silent',
    // The silence has lasted two minutes already.
    delay: 'none',
    heldWith: 'no_primary',
    detect: wholeCluster(silencesOnLeader),
  },
} satisfies Conditions;

const OUTAGES = ['no_primary/', 'commits_blocked/'];

function leaderFacts({ view, lastView = view, members }: Snapshot): MemberFacts | undefined {
  return members.find(({ name }) => name === lastView?.leader?.name)?.facts;
}

function timeText(ms: number): string {
  return new Date(ms).toISOString().replace('.000', '');
}

function troubleOnLeader(snapshot: Snapshot): Symptoms {
  const facts = leaderFacts(snapshot);
  const trouble = facts?.trends?.trouble;
  if (facts === undefined || trouble === null) return undefined;
  if (trouble === undefined) return [];
  const { symptom, cause, query, url, since_ms: sinceMs } = trouble;
  const statement = query === undefined ? '' : ` Statement: "${query}".`;
  const { commands = [], ...remedy } = remedyFor(trouble, snapshot);
  return [
    {
      summary: `on ${facts.member}, ${symptom}. ${cause}${statement}${url === undefined ? '' : ` Charts: ${url}`}`,
      member: facts.member,
      eventMs: sinceMs,
      evidence: [`it began at ${timeText(sinceMs)}`],
      ...remedy,
      commands: [...commands, ctl('stats', 'load', snapshot.cluster, '--since', timeText(sinceMs))],
      causes: [...OUTAGES, 'proxy_full/', `connections_exhausted/${facts.member}`],
    },
  ];
}

function remedyFor({ hint, session }: Trouble, snapshot: Snapshot): Pick<Symptom, 'fix' | 'commands'> {
  const [sequence] = exhaustedSequences(snapshot);
  if (sequence?.fix !== undefined) return { fix: sequence.fix, commands: sequence.commands ?? [] };
  // The history's blocker may have finished, and behind PgBouncer its process then serves another client.
  const queues = leaderFacts(snapshot)?.workload?.lock_queues ?? [];
  const pid = queues.map(({ blocker }) => blocker?.pid).find((each) => each === session?.pid);
  return {
    ...(hint !== undefined && hint !== '' && { fix: hint }),
    ...(session && { commands: sessionCommands(snapshot.cluster, session.member, pid) }),
  };
}

function breakagesOnLeader(snapshot: Snapshot): Symptoms {
  const facts = leaderFacts(snapshot);
  const { breakages = [], trouble } = facts?.trends ?? {};
  // While requests fail, their alert says more.
  if (facts === undefined || breakages === null || (trouble && breakages.length > 0)) return undefined;
  return breakages.map((breakage) => breakageSymptom(breakage, facts.member, snapshot));
}

function breakageSymptom(breakage: Breakage, member: string, { cluster }: Snapshot): Symptom {
  const { user, query, database, failures, cause, hint, since_ms: sinceMs } = breakage;
  const place = database === '' ? `on ${member}` : `in database ${database} on ${member}`;
  const summary =
    query === undefined
      ? `user ${user} has run nothing ${place} since logins began to fail at ${timeText(sinceMs)}. ${cause}`
      : `a statement that regularly worked ${place} has failed on every call since ${timeText(sinceMs)}. ${cause} Statement: "${query}"`;
  return {
    summary,
    member,
    eventMs: sinceMs,
    evidence: [`${failures} attempts have failed`],
    ...(hint !== '' && { fix: hint }),
    commands: [ctl('stats', 'load', cluster, '--since', timeText(sinceMs))],
    causes: [...OUTAGES, 'writes_failing/', 'proxy_full/', `connections_exhausted/${member}`],
  };
}

function silencesOnLeader(snapshot: Snapshot): Symptoms {
  // After a switchover to another cluster, the applications work there.
  if (snapshot.view?.config.value?.standbyCluster !== undefined) return [];
  const facts = leaderFacts(snapshot);
  const { silences = [], trouble } = facts?.trends ?? {};
  // While requests fail, their alert says more.
  if (facts === undefined || silences === null || (trouble && silences.length > 0)) return undefined;
  return silences.map((silence) => silenceSymptom(silence, facts.member, snapshot));
}

function silenceSymptom(silence: Silence, member: string, { cluster }: Snapshot): Symptom {
  const { user, database, since_ms: sinceMs, work_per_s: rate, clue } = silence;
  const summary = `user ${user} has run nothing in database ${database} on ${member} since ${timeText(sinceMs)}, after working without a break. This may be a deploy, a firewall or the proxy`;
  return {
    summary: clue === undefined ? summary : `${summary}. ${clue}`,
    member,
    eventMs: sinceMs,
    evidence: [`it ran about ${Math.ceil(rate)} statements a second before`],
    commands: [ctl('probe', cluster), ctl('sessions', cluster, '--all')],
    causes: [...OUTAGES, 'always_failing/', 'writes_failing/', 'virtual_ip_down/', 'proxy_failing/', 'proxy_full/'],
  };
}
