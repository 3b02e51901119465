import { expect, onTestFinished, test } from 'vitest';
import { prepareCluster, until } from '../../support/kornak-cluster.ts';

test("a switchover completes even if its checkpoint outlasts the candidate's cached status", async () => {
  const cluster = await prepareCluster({ members: ['a', 'b'] });
  onTestFinished(() => cluster.stop());
  cluster.startAll();
  const leader = await cluster.streaming();
  const candidate = cluster.others(leader)[0]?.name;
  const pidOf = async (where: string) =>
    (await leader.sql(`select pid from pg_stat_activity where ${where}`))[0]?.['pid'];
  const checkpointer = Number(await pidOf("backend_type = 'checkpointer'"));
  await until('the candidate says that it streams', async () =>
    (await leader.api('/cluster')).text.includes('streaming'),
  );
  process.kill(checkpointer, 'SIGSTOP');
  const answer = leader.api('/switchover', { method: 'POST', body: { leader: leader.name, candidate } });
  await until('the checkpoint is slow', () =>
    pidOf("wait_event = 'CheckpointStart' and query_start < now() - interval '7 s'"),
  );
  process.kill(checkpointer, 'SIGCONT');
  expect((await answer).text).toBe(`Successfully switched over to "${candidate}"`);
});
