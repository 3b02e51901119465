// When a reload takes effect, and when it is void.
import { expect } from 'vitest';
import type { ContractServer, Mistake, PostgresHarness, Sequence } from './harness.ts';
import { disconnect, primary, standby, streams, succeeds, waits } from './steps.ts';

const VOIDING: readonly Mistake[] = ['an unknown name', 'a syntax error', 'an unreadable file'];

function shows(db: PostgresHarness, server: ContractServer, standbys: string): Promise<void> {
  return db.until(`the session shows '${standbys}'`, async () => (await server.shownStandbys()) === standbys);
}

function voidsReload(mistake: Mistake): Sequence {
  return {
    title: `${mistake} voids every reload, and the correction takes effect only with the next one`,
    ...(mistake === 'an unknown name' && { isShort: true }),
    async run(db) {
      const ada = await primary(db, 'ada', 'bob');
      const commit = await ada.commit();
      ada.setMistake(mistake);
      await ada.reload({ standbys: '' });
      await waits(db, commit);
      expect(await ada.shownStandbys()).toBe('bob');
      ada.setMistake(undefined);
      await waits(db, commit);
      await ada.reload();
      await succeeds(db, commit);
    },
  };
}

export const RELOADS: readonly Sequence[] = [
  {
    title: 'commits begin to wait only when the checkpointer has reloaded, whatever a session shows',
    isShort: true,
    async run(db) {
      const ada = await primary(db, 'ada');
      const thaw = await ada.freeze('checkpointer');
      await ada.reload({ standbys: 'bob' });
      await shows(db, ada, 'bob');
      await succeeds(db, await ada.commit());
      await thaw();
      await db.settle();
      await waits(db, await ada.commit());
    },
  },
  {
    title: 'a standby without an upstream confirms nothing more',
    async run(db) {
      const ada = await primary(db, 'ada', 'bob');
      await disconnect(db, await standby(db, 'bob', 'ada'));
      await waits(db, await ada.commit());
    },
  },
  {
    title: 'while replay is held up, the receiver ignores a change of the upstream and goes on confirming',
    async run(db) {
      const ada = await primary(db, 'ada', 'bob');
      const bob = await standby(db, 'bob', 'ada');
      await bob.holdReplay();
      await succeeds(db, await ada.commit());
      await db.settle();
      await bob.reload({ upstream: '' });
      await db.settle();
      await succeeds(db, await ada.commit());
      await bob.resumeReplay();
      await db.until('the stream has ended', async () => (await bob.streamsFrom()) === undefined);
    },
  },
  ...VOIDING.map(voidsReload),
  {
    title: 'a wrong value does not void a reload',
    async run(db) {
      const ada = await primary(db, 'ada', 'bob');
      const commit = await ada.commit();
      ada.setMistake('a wrong value');
      await ada.reload({ standbys: '' });
      await succeeds(db, commit);
    },
  },
  {
    title: 'after a void reload, a standby keeps its upstream and reconnects to it',
    async run(db) {
      const ada = await primary(db, 'ada', 'bob');
      const bob = await standby(db, 'bob', 'ada');
      bob.setMistake('an unknown name');
      await bob.reload({ upstream: '' });
      await db.settle();
      await bob.terminateReceiver();
      await streams(db, bob, 'ada');
      await succeeds(db, await ada.commit());
    },
  },
  {
    title: 'a session that was idle during a void reload shows the corrected file, which is not in effect',
    async run(db) {
      const ada = await primary(db, 'ada');
      await shows(db, ada, '');
      ada.setMistake('an unknown name');
      await ada.reload({ standbys: 'bob' });
      await db.settle();
      ada.setMistake(undefined);
      expect(await ada.shownStandbys()).toBe('bob');
      await succeeds(db, await ada.commit());
    },
  },
  {
    title: 'a mistake that voids reloads also prevents a start',
    async run(db) {
      const ada = db.server('ada');
      ada.setMistake('an unknown name');
      await expect(ada.start('primary')).rejects.toThrow('exited');
    },
  },
];
