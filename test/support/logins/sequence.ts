// Runs the commands that change access in a seeded random order, and compares the server with the model after each.
import { expect } from 'vitest';
import { readView } from '../../../src/features/copies/instance.ts';
import { INSPECT_LABEL } from '../../../src/features/copies/places.ts';
import { discardCopy, prepareCopy } from '../../../src/features/restore/copy/prepare.ts';
import type { CopyState } from '../../../src/features/restore/records.ts';
import { readPasswords } from '../../../src/features/restore/run/passwords.ts';
import { addDump, addUser, type Command, inspectBackup, ORDERS } from './commands.ts';
import { startLoginServer } from './server.ts';
import { Trial } from './trial.ts';

/** The database shop belongs to its first owner login, as since release 0.8. wiki belongs to its group, as release 0.7 left it. */
async function prepare(trial: Trial): Promise<void> {
  const { lab, model } = trial;
  for (const name of ['shop', 'wiki']) {
    await lab.change({ kind: 'create-database', name });
    await lab.server.sql(`set role ${name}_owner; ${ORDERS}`, name);
    model.databases = [...model.databases, { name, original: name, tables: ['orders'], guests: [] }];
  }
  await addUser(trial, 'ann', { database: 'shop', access: 'owner' });
  await addUser(trial, 'cy', { database: 'shop', access: trial.random() < 0.5 ? 'owner' : 'read-write' });
  const password = trial.issuePassword('bob');
  await lab.server.sql(`create role bob login password '${password}' in role wiki_owner;
    alter role bob in database wiki set role = wiki_owner`);
  model.logins = [...model.logins, { name: 'bob', password, grant: { database: 'wiki', access: 'owner' } }];
  for (const database of model.databases) await addDump(trial, database);
}

/** Each round runs every command once. */
export async function runSequence(
  version: number,
  seed: number,
  commands: readonly Command[],
  rounds: number,
): Promise<void> {
  const trial = new Trial(await startLoginServer(version), seed);
  const usesBackup = commands.includes(inspectBackup);
  try {
    await prepare(trial);
    if (usesBackup) await takeBackup(trial);
    for (let round = 0; round < rounds; round++) {
      const order = commands
        .map((command) => ({ command, place: trial.random() }))
        .toSorted((a, b) => a.place - b.place);
      for (const { command } of order) {
        await command(trial);
        await trial.check();
      }
    }
    if (usesBackup) await checkRestoreWarnings(trial);
  } catch (error) {
    throw new Error(`the sequence failed after:\n${trial.history.join('\n')}`, { cause: error });
  }
}

/** A restore in place needs an agent. This runs its first half, which must name each login whose old password would work again. */
async function checkRestoreWarnings({ lab: { server }, model, backedUp }: Trial): Promise<void> {
  const host = server.restoreHost();
  const request = { target: { kind: 'name', value: 'start' }, inspect: true, ...server.source } as const;
  const state: CopyState = { label: INSPECT_LABEL, request, tablespaces: [], missed: [] };
  const update = (change: Partial<CopyState>): Promise<void> => Promise.resolve(void Object.assign(state, change));
  try {
    const copy = await prepareCopy(host, { state: () => state, update, progress: () => undefined });
    const { notes } = await readPasswords(
      copy.server,
      await readView(host),
      undefined,
      `${server.dir}/no-endpoints.json`,
    );
    const named = backedUp.logins.filter(({ name }) => notes.join().includes(`"${name}"`));
    const current = new Set(model.logins.map(({ password }) => password));
    expect(named).toEqual(backedUp.logins.filter(({ password }) => !current.has(password)));
  } finally {
    await discardCopy(host, state);
  }
}

async function takeBackup(trial: Trial): Promise<void> {
  await trial.lab.server.takeBaseBackup();
  await trial.lab.server.sql("select pg_create_restore_point('start')");
  trial.backedUp = structuredClone(trial.model);
}
