import type { ClusterReading } from '../../../client/client.ts';
import { localSeconds } from '../../output/local-time.ts';
import { noPrimaryLines } from '../../output/no-primary-lines.ts';
import { printedMembers } from '../../output/print-members.ts';
import type { Format } from '../../output/format.ts';
import { refusedExit, type Session } from '../../session.ts';
import { watched } from '../../terminal/watched.ts';
import { causeLines } from './causes.ts';
import { siteError } from '../../known-site.ts';
import { formatProblem } from '../../../errors/problem.ts';
import { noSuchCluster } from '../../../client/read-cluster.ts';
import { isUnfinished, type OperationRecord, operationText, phaseText } from '../../../core/operations/record.ts';

export interface ListOptions {
  /** If empty, the configured `scope`. */
  readonly clusters: readonly string[];
  readonly format: Format;
  readonly site?: string | undefined;
  readonly isExtended: boolean;
  readonly isTree?: boolean;
  readonly withTimestamp: boolean;
  /** If undefined, print once. */
  readonly everyMs: number | undefined;
}

/** Shows the members of each cluster: role, state, timeline and lag. */
export async function list(options: ListOptions, session: Session): Promise<number> {
  const { terminal } = session;
  const clusters = namedClusters(options.clusters, session);
  if (clusters.length === 0) return refusedExit(session);
  let isUnknown = false;
  await watched(options.everyMs, terminal, async () => {
    const texts = await Promise.all(
      clusters.map(async (cluster) => {
        const reading = await session.dcs.read(cluster);
        const typo = reading.isAbsent === true ? undefined : siteError(cluster, reading.view, options.site);
        if (typo !== undefined && !isUnknown) terminal.talk(formatProblem(typo));
        isUnknown ||= reading.isAbsent === true || typo !== undefined;
        return shown(cluster, reading, options, session);
      }),
    );
    return texts.flatMap((text) => (options.withTimestamp ? [localSeconds(terminal.now()), text] : [text]));
  });
  return isUnknown && !options.everyMs ? refusedExit(session) : 0;
}

async function shown(
  cluster: string,
  reading: ClusterReading,
  { format, site, isExtended, isTree, everyMs = 0 }: ListOptions,
  session: Session,
): Promise<string> {
  const { view, isAbsent = false } = reading;
  const members = printedMembers({ cluster, view, format, site, isExtended, isTree });
  const notes = isAbsent
    ? [formatProblem(await noSuchCluster(cluster, session))]
    : [...noPrimaryLines(cluster, view), ...(await causeLines(reading, session))];
  // An error belongs on stderr, except in a watch, which would clear it from the screen.
  if (format === 'pretty' && (!isAbsent || everyMs > 0)) {
    const operations = operationLines(reading.operations?.());
    if (session.terminal.isOutputTerminal) return [members, ...operations, ...notes].join('\n');
    // Scripts search the table for a member's name or state, which these lines may contain too.
    for (const line of operations) session.terminal.talk(line);
    return [members, ...notes].join('\n');
  }
  for (const line of notes) session.terminal.talk(line);
  return members;
}

function operationLines(records: readonly OperationRecord[] = []): readonly string[] {
  return records
    .filter(isUnfinished)
    .toReversed()
    .map((record) =>
      record.state === 'running'
        ? ` In progress: ${operationText(record)}: ${phaseText(record) || 'running'}`
        : ` Unfinished: ${operationText(record)}: ${record.recovery}`,
    );
}

function namedClusters(named: readonly string[], { scope, terminal }: Session): readonly string[] {
  if (named.length > 0) return named;
  if (scope !== undefined) return [scope];
  terminal.talk('Listing members: No cluster names were provided');
  return [];
}
