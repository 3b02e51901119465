import { storedEventsOf } from '../../../api/status/stored-event.ts';
import type { StoredEvent } from '../../../core/explain/failover-chain.ts';
import { spacedJson } from '../../../core/layout/compact-json.ts';
import { eventFields, factsOf } from '../../../client/event-text.ts';
import { localSeconds } from '../../output/local-time.ts';
import { namedCluster, tryRead } from '../../../client/read-cluster.ts';
import type { ClusterReading } from '../../../client/client.ts';
import { exitAfterReading, type Session, readOrWarn } from '../../session.ts';
import { codeLines } from '../../output/code-lines.ts';
import type { EventsOptions } from './command.ts';

const PACE_MS = 1_000;

/** Prints requests and decisions in chronological order. */
export async function events(options: EventsOptions, session: Session): Promise<number> {
  const { terminal } = session;
  const cluster = namedCluster(options.cluster, session);
  const reading = await readOrWarn(cluster, session);
  const shown = wanted(reading, options);
  for (const event of shown.slice(Math.max(0, shown.length - options.limit))) terminal.out(lineOf(event, options));
  if (shown.length === 0 && reading.isAbsent !== true) terminal.talk(`No matching events are recorded for ${cluster}`);
  if (options.follow !== true) return exitAfterReading(reading, session);
  await follow(cluster, shown, options, session);
  return 0;
}

/** Tracks the events already printed instead of a timestamp, because a partitioned member publishes its events late. */
async function follow(
  cluster: string,
  first: readonly StoredEvent[],
  options: EventsOptions,
  session: Session,
): Promise<void> {
  const { terminal } = session;
  terminal.progress(undefined);
  let before = first;
  let wasUnreachable = false;
  while (!terminal.isOutputClosed) {
    await terminal.sleep(PACE_MS);
    const reading = await tryRead(cluster, session);
    if ('why' in reading && !wasUnreachable) terminal.talk(`${reading.why}; retrying`);
    wasUnreachable = 'why' in reading;
    if ('why' in reading) continue;
    const seen = new Set(before.map((event) => spacedJson(event)));
    before = wanted(reading, options);
    for (const event of before) if (!seen.has(spacedJson(event))) terminal.out(lineOf(event, options));
  }
}

function wanted(reading: ClusterReading, { member, kind = '' }: EventsOptions): readonly StoredEvent[] {
  const all = storedEventsOf([reading.events(), reading.audit(), reading.featureEvents?.() ?? []]);
  return all.filter((event) => event.kind.startsWith(kind) && event.member === (member ?? event.member));
}

function lineOf(event: StoredEvent, { json }: EventsOptions): string {
  const { wallMs, member, kind, rule, text, evidence, code, hint } = event;
  const isRequest = kind.startsWith('request.');
  if (json === true) return spacedJson({ ...eventFields(event), rule: isRequest ? null : rule });
  const facts = [...(isRequest ? [] : [`rule ${rule}`]), ...factsOf(evidence)].join(', ');
  const error = codeLines({ code, hint }).join('');
  return `${localSeconds(new Date(wallMs))}  ${member}  ${kind.padEnd(20)}  ${text} (${facts})${error}`.replaceAll(
    /\p{Cc}/gu,
    ' ',
  );
}
