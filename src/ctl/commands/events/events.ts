import { storedEventsOf } from '../../../api/status/stored-event.ts';
import type { StoredEvent } from '../../../core/explain/failover-chain.ts';
import { spacedJson } from '../../../core/layout/compact-json.ts';
import { eventFields, factsOf } from '../../output/event-text.ts';
import { localSeconds } from '../../output/local-time.ts';
import { namedCluster } from '../../cluster/named-cluster.ts';
import type { ClusterReading, Session } from '../../session.ts';
import { tryRead } from '../../cluster/try-read.ts';

export interface EventsOptions {
  readonly cluster: string | undefined;
  readonly limit: number;
  readonly member?: string;
  /** What the kind begins with. */
  readonly kind?: string;
  readonly follow?: boolean;
  readonly json?: boolean;
}

const PACE_MS = 1_000;

/** Prints what was asked for and what was decided, in the order of time. */
export async function events(options: EventsOptions, session: Session): Promise<number> {
  const { terminal, dcs } = session;
  const cluster = namedCluster(options.cluster, session);
  const shown = wanted(await dcs.read(cluster), options);
  for (const event of shown.slice(Math.max(0, shown.length - options.limit))) terminal.out(lineOf(event, options));
  if (shown.length === 0) terminal.talk(`No such events are recorded for ${cluster}`);
  if (options.follow === true) await follow(cluster, shown, options, session);
  return 0;
}

/** By what was seen and not by time: a member that was cut off tells its events late. */
async function follow(
  cluster: string,
  first: readonly StoredEvent[],
  options: EventsOptions,
  session: Session,
): Promise<void> {
  const { terminal } = session;
  terminal.progress(undefined);
  for (let [before, wasAway] = [first, false]; !terminal.isDeaf;) {
    await terminal.sleep(PACE_MS);
    const reading = await tryRead(cluster, session);
    if ('why' in reading && !wasAway) terminal.talk(`${reading.why}; trying on`);
    wasAway = 'why' in reading;
    if ('why' in reading) continue;
    const seen = new Set(before.map((event) => spacedJson(event)));
    before = wanted(reading, options);
    for (const event of before) if (!seen.has(spacedJson(event))) terminal.out(lineOf(event, options));
  }
}

function wanted(reading: ClusterReading, { member, kind = '' }: EventsOptions): readonly StoredEvent[] {
  const all = storedEventsOf([reading.events(), reading.audit()]);
  return all.filter((event) => event.kind.startsWith(kind) && event.member === (member ?? event.member));
}

function lineOf(event: StoredEvent, { json }: EventsOptions): string {
  const { wallMs, member, kind, rule, text, evidence } = event;
  const isRequest = kind.startsWith('request.');
  if (json === true) return spacedJson({ ...eventFields(event), rule: isRequest ? null : rule });
  const facts = [...(isRequest ? [] : [`rule ${rule}`]), ...factsOf(evidence)].join(', ');
  return `${localSeconds(new Date(wallMs))}  ${member}  ${kind.padEnd(20)}  ${text} (${facts})`.replaceAll(
    /\p{Cc}/gu,
    ' ',
  );
}
