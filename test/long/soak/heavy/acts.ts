import type { TestCluster, TestMember } from '../../../support/kornak-cluster.ts';

export type Act = (cluster: TestCluster, leader: TestMember) => Promise<unknown>;

const TAKEN_OVER_MS = 300_000;

async function ask(member: TestMember, path: string, body: object): Promise<void> {
  const { status, text } = await member.api(path, { method: 'POST', body });
  if (status !== 200) throw new Error(`${path}: ${status} ${text}`);
}

export const ACTS: Readonly<Record<string, Act>> = {
  switchover: (_, leader) => ask(leader, '/switchover', { leader: leader.name }),
  'PostgreSQL killed': (_, leader) => leader.killPostgres(),
  'node dies': async (cluster, leader) => {
    await leader.killNode();
    await cluster.primary(TAKEN_OVER_MS, leader).finally(() => leader.start());
  },
  restart: (_, leader) => ask(leader, '/restart', {}),
};
