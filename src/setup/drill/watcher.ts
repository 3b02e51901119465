// The drill reaches the cluster only over SSH, and kornakctl takes too long to start for a measurement. So one kornakctl on a node keeps
// running, and answers each line of JSON with another.
import { createInterface } from 'node:readline';
import { z } from 'zod';
import { storedEventsOf } from '../../api/status/stored-event.ts';
import type { Client } from '../../client/client.ts';
import { probeMember } from '../../client/members/probe.ts';
import { namedCluster, tryRead } from '../../client/read-cluster.ts';
import type { Pipes } from '../../client/record/remote-owner.ts';
import type { StoredEvent } from '../../core/explain/failover-chain.ts';
import { recordFromJson } from '../../core/layout/fields.ts';
import { DRILL_ERRORS } from '../../errors/features/drill.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import { type Host, hostLabel } from '../cluster-file/cluster-spec.ts';
import { kornakctl } from '../observe/live-cluster.ts';
import type { ShellFor } from '../remote/connections.ts';
import { whyUnprotected } from './protection.ts';
import { RunningScript } from './running-script.ts';
import { MemberProgress } from '../../client/members/progress.ts';
import { lagsByDesign } from '../../client/members/roles.ts';

const QUESTION = z.object({ without: z.string().optional(), events: z.boolean().optional() });
const STATE = z.object({
  version: z.literal(1),
  leader: z.string().optional(),
  /** When the leader's PostgreSQL started. */
  startedAt: z.string().optional(),
  whyUnprotected: z.string().optional(),
  /** Describes a member whose recovery or repair is making progress. */
  advancing: z.string().optional(),
  events: z.array(z.unknown()).optional(),
});

type Question = z.output<typeof QUESTION>;
export type ClusterState = z.output<typeof STATE>;

const MEMBER_MS = 2_000;
const ANSWER_MS = 60_000;

/** The node's side. */
export async function serveWatcher(client: Client, { input, output }: Pipes): Promise<void> {
  const progress = new MemberProgress();
  for await (const line of createInterface({ input }))
    output.write(`${JSON.stringify(await readState(client, progress, QUESTION.parse(recordFromJson(line))))}\n`);
}

async function readState(
  client: Client,
  progress: MemberProgress,
  { without, events }: Question,
): Promise<ClusterState> {
  const reading = await tryRead(namedCluster(undefined, client), client);
  if ('why' in reading) return { version: 1, whyUnprotected: reading.why };
  if (events === true) return { version: 1, events: [...reading.events()] };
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
  return { version: 1, leader, startedAt, advancing, whyUnprotected: whyUnprotected(view, statuses) };
}

/** The drill's side. Ask one question at a time. */
export class Watcher {
  readonly #node: Host;
  readonly #script: RunningScript;

  constructor(node: Host, shellFor: ShellFor) {
    this.#node = node;
    this.#script = new RunningScript(shellFor(node), `exec ${kornakctl('setup', 'watch-drill')}`);
  }

  /** `without` names a member that is cut off, so that nothing waits for its answer. */
  state(without?: string): Promise<ClusterState> {
    return this.#ask({ without });
  }

  async events(): Promise<readonly StoredEvent[]> {
    return storedEventsOf([(await this.#ask({ events: true })).events ?? []]);
  }

  close(): void {
    this.#script.close();
  }

  async #ask(question: Question): Promise<ClusterState> {
    this.#script.send(JSON.stringify(question));
    const answer = await this.#script.expect((line) => STATE.safeParse(recordFromJson(line)).data, ANSWER_MS);
    if ('value' in answer) return answer.value;
    throw new KornakError(DRILL_ERRORS.noHelper({ host: hostLabel(this.#node), detail: answer.why }));
  }
}
