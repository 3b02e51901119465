// Loses two of three machines, and checks what they do when they return.
import { expect } from 'vitest';
import type { Machine } from '../../../lab/machines/machine.ts';
import { until } from '../../../src/local/wait.ts';
import type { Client, SetupLab } from '../../support/setup-lab.ts';
import type { Substitutions } from './page.ts';

export const DATA_DIR = '/var/lib/postgresql/*/shop';

export interface Disaster {
  readonly survivor: Machine;
  readonly lost: readonly Machine[];
  /** The value of `--lost`. */
  readonly names: string;
  readonly substitutions: Substitutions;
}

/** Waits until the cluster has a member in each of the three roles. In quorum mode, the first standby counts as `Sync Standby`, and the second as `Replica`. */
export function machineWithRole(lab: SetupLab, role: 'Leader' | 'Sync Standby' | 'Replica'): Promise<Machine> {
  const find = async (): Promise<Machine | undefined> => {
    const members = (await lab.members(1)).filter(({ Role, State }) => Role === 'Leader' || State === 'streaming');
    const names = new Map(members.map(({ Role, Member }) => [Role, Member]));
    const [first, second] = members.filter(({ Role }) => Role === 'Quorum Standby');
    if (first !== undefined && second !== undefined)
      names.set('Sync Standby', first.Member).set('Replica', second.Member);
    const isHealthy = ['Leader', 'Sync Standby', 'Replica'].every((each) => names.has(each));
    return isHealthy ? lab.room.at(names.get(role) ?? role) : undefined;
  };
  return until('the cluster is healthy', find, 60_000);
}

export async function loseAllBut(lab: SetupLab, role: 'Leader' | 'Sync Standby'): Promise<Disaster> {
  const survivor = await machineWithRole(lab, role);
  const lost = [1, 2, 3].map((node) => lab.node(node)).filter((machine) => machine !== survivor);
  await Promise.all(lost.map((machine) => machine.cut()));
  const [pg1 = '', pg2 = ''] = lost.map(({ name }) => name);
  return { survivor, lost, names: `${pg1},${pg2}`, substitutions: { pg1, pg2, pg3: survivor.name } };
}

export async function expectAllRows(client: Client): Promise<void> {
  await client.acknowledges();
  expect(await client.lost()).toEqual([]);
}

export async function untilFenced({ lost, survivor }: Disaster): Promise<void> {
  const isStopped = `grep -rq 'the cluster is stopped.* a surviving host' /var/log/kornak && ! ss -Hltn 'sport = :5432' | grep -q .`;
  for (const machine of lost)
    await until(`${machine.name} has stopped`, async () => (await machine.try(isStopped)).code === 0, 60_000);
  expect(JSON.parse(await survivor.run('kornakctl list --format json'))).toMatchObject([{ Member: survivor.name }]);
}

/** Kills the command once it has rebuilt etcd. */
export async function interruptRecovery(machine: Machine, args: string): Promise<void> {
  await machine.run(`kornakctl setup recover ${args} --force >log 2>&1 &
    until grep -q '/[0-9]*] pg.: create a new etcd' log; do kill -0 $! || { cat log; exit 1; }; sleep 0.1; done
    kill -KILL $!`);
}
