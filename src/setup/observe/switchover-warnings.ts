// What a plan that moves the primary would not preserve.
import { withLoginsTried } from '../../client/operations/fitness.ts';
import { survivalWarnings } from '../../client/operations/survival.ts';
import { planLeaderChange } from '../../client/operations/switchover.ts';
import type { Host } from '../cluster-file/cluster-spec.ts';
import { tryCall } from '../remote/call-host.ts';
import { defineCall } from '../remote/call.ts';
import { nodeClient } from './node-access.ts';
import type { Observer } from './observe.ts';

export const READ_SWITCHOVER_WARNINGS = defineCall({
  name: 'look for the unlogged tables and slots that a change of primary would lose',
  async run(): Promise<readonly string[]> {
    const { cluster, ...client } = await nodeClient();
    const view = await withLoginsTried((await client.dcs.read(cluster)).view, client);
    const { warnings } = planLeaderChange({ action: 'switchover', cluster, view }, {});
    const all = [...warnings, ...(await survivalWarnings(view, client))];
    return all.map(({ message, hint }) => (hint === undefined ? message : `${message}; ${hint}`));
  },
});

export async function switchoverWarnings(
  host: Host,
  { shellFor }: Pick<Observer, 'shellFor'>,
): Promise<readonly string[]> {
  const result = await tryCall({ host, shellFor }, READ_SWITCHOVER_WARNINGS, {});
  if (result.kind === 'answered') return result.value;
  return [`${host.name} could not ${READ_SWITCHOVER_WARNINGS.name}: ${result.why}`];
}
