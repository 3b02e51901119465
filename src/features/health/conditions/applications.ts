// The one condition that starts from the symptom, whatever its cause. The leader's load history judges it.
import { type Conditions, type Symptoms, wholeCluster } from '../condition.ts';
import { ctl } from '../fixes.ts';
import type { Snapshot } from '../snapshot.ts';

export const APPLICATION_CONDITIONS = {
  requests_failing: {
    title: 'requests fail or queue',
    severity: 'critical',
    about: 'cluster',
    hint: 'run "kornakctl stats load --since 5m", which shows the queries, the blockers and what to do',
    hurtsClients: true,
    // The trouble has lasted a minute already.
    delay: 'none',
    heldWith: 'no_primary',
    detect: wholeCluster(troubleOnLeader),
  },
} satisfies Conditions;

function troubleOnLeader({ view, lastView = view, members, cluster }: Snapshot): Symptoms {
  const facts = members.find(({ name }) => name === lastView?.leader?.name)?.facts;
  const trouble = facts?.trends?.trouble;
  if (facts === undefined || trouble === null) return undefined;
  if (trouble === undefined) return [];
  const { symptom, cause, query, hint, url } = trouble;
  const since = new Date(trouble.since_ms).toISOString().replace('.000', '');
  const command = ctl('stats', 'load', cluster, '--since', since);
  const statement = query === undefined ? '' : ` Statement: ${query}.`;
  return [
    {
      summary: `on ${facts.member}, ${symptom}. ${cause}${statement} Run "${command}"${url === undefined ? '' : `, or open ${url}`}`,
      member: facts.member,
      ...(hint !== undefined && { fix: hint }),
      commands: [command],
      causes: ['no_primary/', 'commits_blocked/', `connections_exhausted/${facts.member}`],
    },
  ];
}
