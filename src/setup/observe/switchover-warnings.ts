// What a plan that moves the primary would not preserve. Setup reaches the cluster only through a node's kornakctl.
import type { Host } from '../cluster-file/cluster-spec.ts';
import { linesOf } from './host-facts.ts';
import { kornakctl } from './live-cluster.ts';
import { answerOf, type Observer } from './observe.ts';

const PREFIX = 'Warning: ';

/** The warnings of a switchover's dry run, each with its hint. */
export async function switchoverWarnings(
  node: Host,
  { shellFor }: Pick<Observer, 'shellFor'>,
): Promise<readonly string[]> {
  const script = `output=$(${kornakctl('switchover', '--dry-run', '--force')} 2>&1) && printf '%s\\n' "$output"`;
  const output = await answerOf(shellFor(node), script);
  if (output === '')
    return [`could not ask ${node.name} for the unlogged tables and slots that a change of primary would lose`];
  return linesOf(output.replaceAll(/\n +hint: /gi, '; '))
    .filter((line) => line.startsWith(PREFIX))
    .map((line) => line.slice(PREFIX.length));
}
