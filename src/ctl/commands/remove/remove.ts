import type { Format } from '../../output/format.ts';
import { printedMembers } from '../../output/print-members.ts';
import { Refusal } from '../../../system/refusal.ts';
import type { Session } from '../../session.ts';

const AWARE = 'Yes I am aware';

/** Deletes all that the store has of a cluster. It always asks, in the words that playbooks expect. */
export async function remove(cluster: string, format: Format, { dcs, terminal }: Session): Promise<number> {
  // An unset variable in a script would name the whole namespace.
  if (/^\/*$/.test(cluster)) throw new Refusal('name the cluster to remove');
  const { view, nested = [] } = await dcs.read(cluster);
  if (nested.length > 0)
    throw new Refusal(`${cluster} is the namespace of ${nested.join(', ')}: remove those one by one`);
  terminal.table(printedMembers({ cluster, view, format }));
  const demand = async (question: string, answer: string, otherwise: string): Promise<void> => {
    if ((await terminal.ask(question)) !== answer) throw new Refusal(otherwise);
  };
  await demand('Please confirm the cluster name to remove', cluster, 'Cluster names specified do not match');
  await demand(
    `You are about to remove all information in DCS for ${cluster}, please type: "${AWARE}"`,
    AWARE,
    `You did not exactly type "${AWARE}"`,
  );
  if (view.leader !== undefined)
    await demand(
      'This cluster currently is healthy. Please specify the leader name to continue',
      view.leader.name,
      'You did not specify the current leader of the cluster',
    );
  await dcs.remove(cluster, view);
  return 0;
}
