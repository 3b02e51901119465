// Steps that several sequences share.
import { expect } from 'vitest';
import type { Commit, ContractServer, PostgresHarness } from './harness.ts';

export async function primary(db: PostgresHarness, name: string, standbys = ''): Promise<ContractServer> {
  const server = db.server(name);
  await server.start('primary', { standbys });
  return server;
}

export function streams(db: PostgresHarness, server: ContractServer, upstream: string): Promise<void> {
  return db.until(`the standby streams from ${upstream}`, async () => (await server.streamsFrom()) === upstream);
}

export async function standby(db: PostgresHarness, name: string, upstream: string): Promise<ContractServer> {
  const server = db.server(name);
  await server.start('standby', { upstream });
  await streams(db, server, upstream);
  return server;
}

export async function disconnect(db: PostgresHarness, server: ContractServer): Promise<void> {
  await server.reload({ upstream: '' });
  await db.until('the stream has ended', async () => (await server.streamsFrom()) === undefined);
}

/** Waits until the commit reports success. */
export async function succeeds(db: PostgresHarness, commit: Commit): Promise<Commit> {
  await db.until('the commit no longer waits', () => commit.outcome() !== 'waiting');
  expect(commit.outcome()).toBe('acknowledged');
  return commit;
}

export async function waits(db: PostgresHarness, commit: Commit): Promise<Commit> {
  await db.settle();
  expect(commit.outcome()).toBe('waiting');
  return commit;
}

export function replays(db: PostgresHarness, server: ContractServer, commit: Commit): Promise<void> {
  return db.until('the standby has replayed the commit', () => server.has(commit));
}
