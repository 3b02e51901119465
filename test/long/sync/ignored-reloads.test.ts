// A mistake in a file makes PostgreSQL ignore every reload, so a member can neither vote nor change its synchronous standby.
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ownCluster, startPair, startWriter } from '../../support/cluster-fixtures.ts';
import { type TestMember, until } from '../../support/kornak-cluster.ts';

async function synchronousPair() {
  const cluster = await ownCluster({ members: ['a', 'b'], dcs: { synchronous_mode: true } });
  const { leader, replica } = await startPair(cluster);
  await until('the replica is synchronous', async () => (await replica.api('/sync')).status === 200);
  return { leader, replica, writer: await startWriter(cluster) };
}

/** Returns the correction. */
function misspell({ dataDir }: TestMember): () => void {
  const path = join(dataDir, 'postgresql.base.conf');
  const original = readFileSync(path, 'utf8');
  appendFileSync(path, 'work_men = 8MB\n');
  return () => writeFileSync(path, original);
}

function explains(member: TestMember, text: RegExp): Promise<unknown> {
  return until(`explain says ${text}`, async () => text.test((await member.ctl('explain')).stdout), 90_000);
}

test('a standby that cannot vote is named, and takes over after the correction', async () => {
  const { leader, replica, writer } = await synchronousPair();
  const correct = misspell(replica);
  await leader.killNode();
  await explains(replica, /has no primary: .*postgresql\.base\.conf, line \d+/);
  correct();
  await writer.acknowledges(60_000);
  expect(await writer.lost()).toEqual([]);
});

test('a primary that cannot drop its standby is named, and commits again after the correction', async () => {
  const { leader, replica, writer } = await synchronousPair();
  const correct = misspell(leader);
  await replica.killNode();
  await explains(leader, /ignores every reload.*postgresql\.base\.conf/);
  await until('doctor does not claim that commits succeed', async () =>
    /commits may hang/.test((await leader.ctl('doctor')).stdout),
  );
  correct();
  await writer.acknowledges(60_000);
  expect(await writer.lost()).toEqual([]);
});
