import { expect, test } from 'vitest';
import { haproxyConfig } from '../../../src/features/routing/haproxy/config.ts';
import { addCommands } from '../../../src/features/routing/haproxy/plan.ts';
import type { Server } from '../../../src/features/routing/haproxy/runtime-socket.ts';

const memberNamed = (name: string) => ({
  name,
  postgres: { host: '10.0.0.1', port: 5432 },
  api: { host: '10.0.0.1', port: 8008, isTls: false },
});
const idsIn = (text: string): number[] => [...text.matchAll(/ id (\d+)/g)].map(([, id]) => Number(id));
const added = (name: string, others: readonly Server[] = []): number[] =>
  idsIn(addCommands({ backend: 'replicas', member: memberNamed(name), others }, '').join());

test('a replica that the router adds gets the id that a new file would give it', () => {
  const names = ['pg1', 'pg2', 'pg3'];
  const inFile = idsIn(haproxyConfig({ scope: 'demo', members: names.map(memberNamed) }));
  expect(new Set(inFile).size).toBe(3);
  expect(names.flatMap((name) => added(name))).toEqual(inFile);
});

test('it avoids an id that another server has', () => {
  const [id = 0] = added('pg1');
  expect(added('pg1', [{ id } as Server])).toEqual([id + 1]);
});
