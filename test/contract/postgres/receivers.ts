// What a WAL receiver may ask for, and what it reports.
import { expect } from 'vitest';
import { type ContractServer, type PostgresHarness, SEGMENT_BYTES, type Sequence } from './harness.ts';
import { disconnect, primary, replays, standby, streams, succeeds, waits } from './steps.ts';

const WITHIN_SEGMENT = SEGMENT_BYTES / 8;
const BEYOND_SEGMENT = 2 * SEGMENT_BYTES;

/** Ada crashes with WAL that Bob lacks, and is started as a standby without an upstream. Bob is promoted. */
async function diverge(
  db: PostgresHarness,
  unsentBytes: number,
  standbys: string,
): Promise<{ readonly ada: ContractServer; readonly bob: ContractServer }> {
  const ada = await primary(db, 'ada');
  const bob = await standby(db, 'bob', 'ada');
  await replays(db, bob, await ada.commit());
  await disconnect(db, bob);
  await ada.write(unsentBytes);
  await ada.crash();
  await bob.reload({ standbys });
  await db.settle();
  await bob.promote();
  await ada.start('standby');
  return { ada, bob };
}

/** Bob has WAL of Ada's. Cyd is a primary on the same timeline without that WAL, and waits for Bob. */
async function goBackwards(
  db: PostgresHarness,
  lostBytes: number,
): Promise<{ readonly bob: ContractServer; readonly cyd: ContractServer }> {
  const ada = await primary(db, 'ada');
  const bob = await standby(db, 'bob', 'ada');
  await ada.write(lostBytes);
  await replays(db, bob, await ada.commit());
  await disconnect(db, bob);
  return { bob, cyd: await primary(db, 'cyd', 'bob') };
}

export const RECEIVERS: readonly Sequence[] = [
  {
    title: 'a standby that diverged within the segment of the fork confirms commits that it does not have',
    isShort: true,
    async run(db) {
      const { ada, bob } = await diverge(db, WITHIN_SEGMENT, 'ada');
      const commit = await waits(db, await bob.commit());
      await ada.reload({ upstream: 'bob' });
      await succeeds(db, commit);
      expect(await ada.has(commit)).toBe(false);
    },
  },
  {
    title: 'a confirmed position outlasts its standby and a change of the list, and covers no later WAL',
    isShort: true,
    async run(db) {
      const { ada, bob } = await diverge(db, WITHIN_SEGMENT, 'ada');
      await ada.reload({ upstream: 'bob' });
      await succeeds(db, await bob.commit());
      await ada.crash();
      await succeeds(db, await bob.commit());
      await bob.reload({ standbys: 'cyd' });
      await db.settle();
      await succeeds(db, await bob.commit());
      await bob.write(WITHIN_SEGMENT);
      await waits(db, await bob.commit());
    },
  },
  {
    title: 'a restart of the primary forgets the confirmed position',
    async run(db) {
      const { ada, bob } = await diverge(db, WITHIN_SEGMENT, 'ada');
      await ada.reload({ upstream: 'bob' });
      await succeeds(db, await bob.commit());
      await ada.crash();
      await bob.crash();
      await bob.start('primary', { standbys: 'ada' });
      await waits(db, await bob.commit());
    },
  },
  {
    title: 'a diverged standby whose WAL ends in a later segment is refused',
    async run(db) {
      const { ada, bob } = await diverge(db, BEYOND_SEGMENT, 'ada');
      await ada.reload({ upstream: 'bob' });
      await waits(db, await bob.commit());
    },
  },
  {
    title: 'a diverged standby shows as streaming for a moment, with more WAL than it was sent',
    async run(db) {
      const { ada, bob } = await diverge(db, WITHIN_SEGMENT, '');
      await bob.write(2 * WITHIN_SEGMENT);
      await ada.reload({ upstream: 'bob' });
      await db.until('the primary sees it', () => bob.seesUnsentWal());
    },
  },
  {
    title: 'a diverged standby confirms nothing while it is not listed',
    async run(db) {
      const { ada, bob } = await diverge(db, WITHIN_SEGMENT, 'cyd');
      await ada.reload({ upstream: 'bob' });
      const commit = await waits(db, await bob.commit());
      await ada.crash();
      await db.settle();
      await bob.reload({ standbys: 'ada' });
      await waits(db, commit);
    },
  },
  {
    title: 'a standby that is ahead of its primary within one segment confirms commits that it does not have',
    async run(db) {
      const { bob, cyd } = await goBackwards(db, WITHIN_SEGMENT);
      await bob.reload({ upstream: 'cyd' });
      expect(await bob.has(await succeeds(db, await cyd.commit()))).toBe(false);
    },
  },
  {
    title: 'a standby that is ahead of its primary by a segment is refused',
    async run(db) {
      const { bob, cyd } = await goBackwards(db, BEYOND_SEGMENT);
      await bob.reload({ upstream: 'cyd' });
      await waits(db, await cyd.commit());
    },
  },
  {
    title: 'a standby that is ahead of another standby streams from it, and continues when that catches up',
    async run(db) {
      const ada = await primary(db, 'ada');
      const bob = await standby(db, 'bob', 'ada');
      const cyd = await standby(db, 'cyd', 'ada');
      await replays(db, cyd, await ada.commit());
      await disconnect(db, cyd);
      await replays(db, bob, await ada.commit());
      await bob.reload({ upstream: 'cyd' });
      await streams(db, bob, 'cyd');
      await db.until('it reports WAL that it was not sent', () => cyd.seesUnsentWal());
      await cyd.reload({ upstream: 'ada' });
      await replays(db, bob, await ada.commit());
      expect(await cyd.seesUnsentWal()).toBe(false);
    },
  },
  {
    title: 'a standby on a later timeline confirms nothing to the former primary',
    async run(db) {
      const ada = await primary(db, 'ada', 'cyd');
      const bob = await standby(db, 'bob', 'ada');
      const cyd = await standby(db, 'cyd', 'bob');
      await disconnect(db, bob);
      await bob.promote();
      await bob.write(WITHIN_SEGMENT);
      await replays(db, cyd, await bob.commit());
      await cyd.reload({ upstream: 'ada' });
      await waits(db, await ada.commit());
    },
  },
  {
    title: 'a standby starts no receiver while it waits for its restore_command',
    async run(db) {
      const ada = await primary(db, 'ada', 'bob');
      const bob = db.server('bob');
      await bob.start('standby');
      await bob.holdRestore();
      await bob.reload({ upstream: 'ada' });
      const commit = await waits(db, await ada.commit());
      await bob.resumeReplay();
      await succeeds(db, commit);
    },
  },
  {
    title: 'a standby confirms WAL that it has not replayed, and starts no new receiver until it has',
    async run(db) {
      const ada = await primary(db, 'ada', 'bob');
      const bob = await standby(db, 'bob', 'ada');
      await bob.holdReplay();
      expect(await bob.has(await succeeds(db, await ada.commit()))).toBe(false);
      await bob.terminateReceiver();
      const commit = await waits(db, await ada.commit());
      await bob.resumeReplay();
      await succeeds(db, commit);
    },
  },
  {
    title: 'a terminated receiver comes back while the upstream is set',
    async run(db) {
      const ada = await primary(db, 'ada', 'bob');
      const bob = await standby(db, 'bob', 'ada');
      await bob.terminateReceiver();
      await succeeds(db, await ada.commit());
    },
  },
];
