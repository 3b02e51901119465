// A process takes too long to start for a measurement, so the drill keeps one session open on a node.
import { storedEventsOf } from '../../api/status/stored-event.ts';
import type { Client } from '../../client/client.ts';
import { probeMember } from '../../client/members/probe.ts';
import { MemberProgress } from '../../client/members/progress.ts';
import { lagsByDesign } from '../../client/members/roles.ts';
import { factsOf } from '../../client/planned-work/facts.ts';
import { whyUnprotected } from '../../client/planned-work/verdict.ts';
import { namedCluster, tryRead } from '../../client/read-cluster.ts';
import type { StoredEvent } from '../../core/explain/failover-chain.ts';
import { DRILL_ERRORS } from '../../errors/features/drill.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import { type Host, hostLabel } from '../cluster-file/cluster-spec.ts';
import { nodeClient } from '../observe/node-access.ts';
import { HostSession } from '../remote/call-host.ts';
import { defineCall } from '../remote/call.ts';
import type { ShellFor } from '../remote/connections.ts';

interface Question {
  readonly without?: string | undefined;
  readonly events?: boolean;
}

export interface ClusterState {
  readonly leader?: string | undefined;
  /** When the leader's PostgreSQL started. */
  readonly startedAt?: string | undefined;
  readonly whyUnprotected?: string | undefined;
  /** Describes a member whose recovery or repair is making progress. */
  readonly advancing?: string | undefined;
  readonly events?: readonly unknown[];
}

const MEMBER_MS = 2_000;
/** On the node, for as long as the session lasts. */
const progress = new MemberProgress();

export const WATCH_CLUSTER = defineCall({
  name: 'watch the cluster',
  limitMs: 60_000,
  run: async (question: Question) => readState(await nodeClient(), question),
});

async function readState(client: Client, { without, events }: Question): Promise<ClusterState> {
  const reading = await tryRead(namedCluster(undefined, client), client);
  if ('why' in reading) return { whyUnprotected: reading.why };
  if (events === true) return { events: [...reading.events()] };
  const { view } = reading;
  const asked = view.members.filter(({ name }) => name !== without);
  const probes = await Promise.all(asked.map((member) => probeMember(member, client, { budgetMs: MEMBER_MS })));
  const statuses = new Map(probes.map(({ name, status }) => [name, status]));
  const leader = view.leader?.name;
  const startedAt = statuses.get(leader ?? '')?.startedAt;
  const awaited = asked
    .filter(({ data }) => !lagsByDesign(data))
    .map(({ name }) => ({ name, status: statuses.get(name) }));
  const advancing = progress.note(awaited, statuses.get(leader ?? '')?.lsn, performance.now());
  return {
    leader,
    startedAt,
    advancing,
    whyUnprotected: whyUnprotected(factsOf(view, statuses), view.sync.value),
  };
}

/** The drill's side. */
export class Watcher {
  readonly #node: Host;
  readonly #session: HostSession;

  constructor(node: Host, shellFor: ShellFor) {
    this.#node = node;
    this.#session = new HostSession({ host: node, shellFor });
  }

  /** `without` names a member that is cut off, so that nothing waits for its answer. */
  state(without?: string): Promise<ClusterState> {
    return this.#ask({ without });
  }

  async events(): Promise<readonly StoredEvent[]> {
    return storedEventsOf([(await this.#ask({ events: true })).events ?? []]);
  }

  close(): void {
    this.#session.close();
  }

  async #ask(question: Question): Promise<ClusterState> {
    const answer = await this.#session.try(WATCH_CLUSTER, question);
    if (answer.kind === 'answered') return answer.value;
    throw new KornakError(DRILL_ERRORS.noHelper({ host: hostLabel(this.#node), detail: answer.why }));
  }
}
