// What releases a commit that waits for standbys.
import { expect } from 'vitest';
import type { Sequence } from './harness.ts';
import { disconnect, primary, replays, standby, succeeds, waits } from './steps.ts';

export const COMMITS: readonly Sequence[] = [
  {
    title: 'only a listed standby that streams from the primary itself releases a commit',
    async run(db) {
      const ada = await primary(db, 'ada', 'cyd');
      await standby(db, 'bob', 'ada');
      const cyd = await standby(db, 'cyd', 'bob');
      const commit = await ada.commit();
      await replays(db, cyd, commit);
      await waits(db, commit);
      await cyd.reload({ upstream: 'ada' });
      await succeeds(db, commit);
    },
  },
  {
    title: 'a canceled wait reports success, although no standby has the commit',
    isShort: true,
    async run(db) {
      const ada = await primary(db, 'ada', 'bob');
      const canceled = await ada.commit();
      const other = await ada.commit();
      await waits(db, canceled);
      await canceled.cancel();
      expect(await ada.has(await succeeds(db, canceled))).toBe(true);
      await waits(db, other);
    },
  },
  {
    title: 'an empty list releases every waiting commit',
    async run(db) {
      const ada = await primary(db, 'ada', 'bob');
      const commit = await waits(db, await ada.commit());
      await ada.reload({ standbys: '' });
      await succeeds(db, commit);
    },
  },
  {
    title: 'a new list releases a waiting commit only if its standbys have it',
    async run(db) {
      const ada = await primary(db, 'ada', 'cyd');
      await standby(db, 'bob', 'ada');
      const commit = await ada.commit();
      await ada.reload({ standbys: '2 (bob,cyd)' });
      await waits(db, commit);
      await ada.reload({ standbys: 'bob' });
      await succeeds(db, commit);
    },
  },
  {
    title: 'FIRST waits for the first connected standby, and then accepts one that is further down the list',
    async run(db) {
      const ada = await primary(db, 'ada', 'FIRST 1 (bob,cyd)');
      const bob = await standby(db, 'bob', 'ada');
      await succeeds(db, await ada.commit());
      await standby(db, 'cyd', 'ada');
      const thaw = await bob.freeze('walreceiver');
      await waits(db, await ada.commit());
      await thaw();
      await disconnect(db, bob);
      await succeeds(db, await ada.commit());
    },
  },
  {
    title: 'ANY accepts whichever standby answers',
    async run(db) {
      const ada = await primary(db, 'ada', 'ANY 1 (bob,cyd)');
      const bob = await standby(db, 'bob', 'ada');
      await standby(db, 'cyd', 'ada');
      await bob.freeze('walreceiver');
      await succeeds(db, await ada.commit());
    },
  },
  {
    title: 'a standby that has disconnected no longer counts towards a quorum',
    async run(db) {
      const ada = await primary(db, 'ada', 'ANY 2 (bob,cyd)');
      const bob = await standby(db, 'bob', 'ada');
      const commit = await ada.commit();
      await replays(db, bob, commit);
      await disconnect(db, bob);
      await standby(db, 'cyd', 'ada');
      await waits(db, commit);
      await bob.reload({ upstream: 'ada' });
      await succeeds(db, commit);
    },
  },
];
