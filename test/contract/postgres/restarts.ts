// What a promotion, a shutdown and a crash do to commits.
import { expect } from 'vitest';
import type { Sequence } from './harness.ts';
import { disconnect, primary, replays, standby, succeeds, waits } from './steps.ts';

export const RESTARTS: readonly Sequence[] = [
  {
    title: 'a promotion replays all WAL that was received',
    isShort: true,
    async run(db) {
      const ada = await primary(db, 'ada', 'bob');
      const bob = await standby(db, 'bob', 'ada');
      await bob.holdReplay();
      const commit = await succeeds(db, await ada.commit());
      await ada.crash();
      expect(await bob.has(commit)).toBe(false);
      await bob.promote();
      expect(await bob.has(commit)).toBe(true);
    },
  },
  {
    title: 'a list that was set before the promotion applies to the first commit, and a connected standby follows',
    async run(db) {
      await primary(db, 'ada');
      const bob = await standby(db, 'bob', 'ada');
      const cyd = await standby(db, 'cyd', 'bob');
      await disconnect(db, bob);
      await bob.reload({ standbys: 'cyd' });
      await db.settle();
      const thaw = await cyd.freeze('walreceiver');
      await bob.promote();
      const commit = await waits(db, await bob.commit());
      await thaw();
      await replays(db, cyd, await succeeds(db, commit));
    },
  },
  ...(['stopFast', 'crash'] as const).map((end): Sequence => ({
    title: `${end === 'crash' ? 'a crash' : 'a fast shutdown'} fails a waiting commit, which is visible after the restart`,
    async run(db) {
      const ada = await primary(db, 'ada', 'bob');
      const commit = await waits(db, await ada.commit());
      await ada[end]();
      await db.until('the commit no longer waits', () => commit.outcome() !== 'waiting');
      expect(commit.outcome()).toBe('failed');
      await ada.start('primary', { standbys: 'bob' });
      expect(await ada.has(commit)).toBe(true);
      await waits(db, await ada.commit());
    },
  })),
  {
    title: 'a fast shutdown waits until a connected standby has all WAL',
    async run(db) {
      const ada = await primary(db, 'ada');
      const bob = await standby(db, 'bob', 'ada');
      await replays(db, bob, await ada.commit());
      const thaw = await bob.freeze('walreceiver');
      const commit = await succeeds(db, await ada.commit());
      let hasStopped = false;
      const stopped = ada.stopFast().then(() => (hasStopped = true));
      await db.settle();
      expect(hasStopped).toBe(false);
      await thaw();
      await db.until('the primary has stopped', () => hasStopped);
      await stopped;
      await replays(db, bob, commit);
    },
  },
  {
    title: 'a restarted standby keeps the WAL that it confirmed, but neither shows it nor streams before its replay',
    async run(db) {
      const ada = await primary(db, 'ada', 'bob');
      const bob = await standby(db, 'bob', 'ada');
      await bob.holdReplay();
      const confirmed = await succeeds(db, await ada.commit());
      await bob.crash();
      expect(bob.controlFileCovers(confirmed)).toBe(false);
      await bob.start('standby', { upstream: 'ada', holdsReplay: true });
      await waits(db, await ada.commit());
      expect(await bob.has(confirmed)).toBe(false);
      await ada.crash();
      await bob.resumeReplay();
      await replays(db, bob, confirmed);
    },
  },
  ...(['stopFast', 'crash'] as const).map((end): Sequence => ({
    title: `pg_control of a standby ${end === 'crash' ? 'can lag behind its replay after a crash' : 'shows its replay after a shutdown'}`,
    async run(db) {
      const ada = await primary(db, 'ada');
      const bob = await standby(db, 'bob', 'ada');
      const commit = await ada.commit();
      await replays(db, bob, commit);
      await bob[end]();
      expect(bob.controlFileCovers(commit)).toBe(end === 'stopFast');
    },
  })),
];
