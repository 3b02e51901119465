// Ranks the failover candidates with the same function that the members use in an election.
import { peerStatusFrom } from '../../../api/peers/peer-status.ts';
import { spacedJson } from '../../../core/layout/compact-json.ts';
import { type Contender, contenders, currentVotes } from '../../../core/explain/candidates.ts';
import type { ClusterView, Member, Tags } from '../../../core/model/cluster.ts';
import { positionToText } from '../../../core/model/lsn.ts';
import type { PeerStatus } from '../../../core/model/observation.ts';
import { seen, type Seen, unknown } from '../../../core/model/seen.ts';
import { sizeText } from '../../../core/model/units.ts';
import { decodeDynamicConfig } from '../../../core/settings/dynamic-config.ts';
import { namedCluster } from '../../../client/read-cluster.ts';
import { prettyTable } from '../../output/pretty-table.ts';
import { exitAfterReading, type Session, readOrWarn } from '../../session.ts';
import { whyLastResort } from '../../../core/model/fitness.ts';

const BUDGET_MS = 2_000;

export async function explainCandidates(
  options: { readonly cluster: string | undefined; readonly isJson: boolean },
  session: Session,
): Promise<number> {
  const cluster = namedCluster(options.cluster, session);
  const { view, isAbsent } = await readOrWarn(cluster, session);
  if (isAbsent === true && !options.isJson) return exitAfterReading({ isAbsent }, session);
  const peers = new Map(await Promise.all(view.members.map((member) => ask(member, session))));
  const { maximumLagOnFailoverBytes: maximumLagBytes, checkTimeline } =
    view.config.value ?? decodeDynamicConfig({}).config;
  const others = { ...view, members: view.members.filter(({ name }) => name !== view.leader?.name) };
  const all = contenders({ view: others, peers, maximumLagBytes, checkTimeline });
  session.terminal.out(options.isJson ? spacedJson(document(cluster, view, all)) : tableOf(cluster, view, all));
  return exitAfterReading({ isAbsent }, session);
}

async function ask({ name, data }: Member, { callApi }: Session): Promise<readonly [string, Seen<PeerStatus>]> {
  if (data.apiUrl === undefined) return [name, unknown('the member has not published an api_url')];
  const reply = await callApi({ method: 'GET', url: data.apiUrl, budgetMs: BUDGET_MS });
  if (reply.kind !== 'answered') return [name, unknown(reply.why)];
  const status = peerStatusFrom(reply.body);
  return [name, status === undefined ? unknown('the response contains no status') : seen(status, 0)];
}

function tableOf(cluster: string, view: ClusterView, all: readonly Contender[]): string {
  const columns = ['Rank', 'Member', 'WAL position', 'Source', 'Behind', 'Priority', 'Tags', 'Eligibility'].map(
    (title) => ({ title }),
  );
  const rows = all.map((each) => [
    each.rank === undefined ? '-' : String(each.rank),
    each.name,
    each.position === undefined ? 'unknown' : positionToText(each.position),
    each.source === 'nothing' ? '' : each.source,
    each.behindBytes === undefined ? '' : sizeText(each.behindBytes),
    String(each.priority),
    tagText(tagsOf(view, each.name)),
    reason(each, view),
  ]);
  const head = view.leader === undefined ? 'no leader' : `leader: ${view.leader.name}`;
  const request = view.failover.value?.candidate;
  const asked = request === undefined ? [] : [`An operator has requested a failover to ${request}.`];
  return [prettyTable(columns, rows, ` Cluster: ${cluster} (${head}) `), ...asked, ...voteLines(view)].join('\n');
}

function reason({ name, bars, isVoter, canVote }: Contender, view: ClusterView): string {
  const drawback = whyLastResort(view.members.find((member) => member.name === name)?.data);
  if (bars.length > 0) return bars.join('; ');
  const parts = [
    'eligible',
    ...(isVoter ? ['synchronous'] : []),
    ...(canVote ? [] : ['cannot vote (not a Kornak member)']),
    ...(drawback === undefined ? [] : [`chosen last: ${drawback}`]),
  ];
  return parts.join(', ');
}

function tagsOf(view: ClusterView, name: string): Tags {
  return view.members.find((member) => member.name === name)?.data.tags ?? {};
}

function tagText(tags: Tags): string {
  return Object.entries(tags)
    .map(([name, value]) => `${name}: ${typeof value === 'string' ? value : JSON.stringify(value)}`)
    .join(', ');
}

function voteLines(view: ClusterView): readonly string[] {
  const votes = currentVotes(view);
  if (view.leader !== undefined || votes.length === 0) return [];
  return [`Votes: ${votes.map(({ name, position }) => `${name} ${positionToText(position)}`).join('; ')}`];
}

function document(cluster: string, view: ClusterView, all: readonly Contender[]): Readonly<Record<string, unknown>> {
  return {
    cluster,
    leader: view.leader?.name ?? null,
    requested: view.failover.value?.candidate ?? null,
    candidates: all.map(({ position, behindBytes, ...each }) => ({
      ...each,
      rank: each.rank ?? null,
      timeline: position?.timeline ?? null,
      lsn: position?.lsn ?? null,
      behind: behindBytes ?? null,
      tags: tagsOf(view, each.name),
    })),
  };
}
