import { expect, test } from 'vitest';
import type { ClusterView, MemberData } from '../../../src/core/model/cluster.ts';
import { healthCommands, keepCommands } from '../../../src/features/routing/haproxy/plan.ts';
import type { Server } from '../../../src/features/routing/haproxy/runtime-socket.ts';
import { routedMembers } from '../../../src/features/routing/members.ts';
import { leaderKey, member, view } from '../../support/core-builders.ts';

const PRIMARY = { role: 'primary' };
const UP = { isUp: true, lastCheck: 'passed' } as const;
const DOWN = { isUp: false, lastCheck: 'failed' } as const;

function cluster(leader: string | undefined, data: Record<string, Partial<MemberData>>): ClusterView {
  const members = Object.entries(data).map(([name, more]) => member(name, more));
  return view({ leader: leader === undefined ? undefined : leaderKey(leader), members });
}

function commands(
  seen: ClusterView,
  states: Record<string, Partial<Server>>,
  isChangeRecent = true,
  confirmed?: ClusterView,
) {
  const servers = Object.entries(states).map(([name, state]): Server => {
    const address = { host: name, port: 5432 };
    return {
      backend: 'primary',
      name,
      address,
      checkAddress: address,
      isDisabled: false,
      isDraining: false,
      ...DOWN,
      ...state,
    };
  });
  const situation = {
    view: seen,
    members: routedMembers(seen),
    servers,
    isChangeRecent,
    isPrimaryNew: isChangeRecent,
    resolve: (host: string) => [host],
  };
  const confirmation = confirmed && { view: confirmed, paths: servers.map((it) => `${it.backend}/${it.name}`) };
  return [...healthCommands(situation), ...keepCommands(situation, confirmation)].map((it) =>
    it.replace('set server ', ''),
  );
}

const promoted = cluster('b', { b: PRIMARY });

test('the old primary goes down before the new one comes up, even if its member key is gone', () => {
  expect(commands(promoted, { b: DOWN, a: UP })).toEqual(['primary/a health down', 'primary/b health up']);
});

test('a leader gets no writes until it has been promoted', () => {
  expect(commands(cluster('b', { b: { role: 'promoted' } }), { a: UP, b: DOWN })).toEqual(['primary/a health down']);
});

test('a leader that is about to stop keeps its sessions', () => {
  expect(commands(cluster('a', { a: { ...PRIMARY, state: 'stopping' } }), { a: UP })).toEqual([]);
});

test('a primary without a leader key keeps its sessions, as in failsafe mode', () => {
  expect(commands(cluster(undefined, { a: PRIMARY }), { a: UP })).toEqual([]);
  expect(commands(cluster(undefined, {}), { a: UP })).toEqual([]);
});

test('a view that has not changed recently does not override the checks', () => {
  expect(commands(promoted, { a: UP, b: DOWN }, false)).toEqual([]);
  expect(commands(promoted, { a: UP, b: { isUp: true, lastCheck: 'refused' } }, false)).toEqual([]);
});

test('a replica that HAProxy has not checked yet goes down', () => {
  expect(commands(promoted, { a: { isUp: true, lastCheck: 'none' }, b: UP }, false)).toEqual(['primary/a health down']);
});

test.each(['refused', 'silent'] as const)(
  'a leader whose check is %s stays up only while etcd confirms it',
  (lastCheck) => {
    const b = { isUp: true, lastCheck };
    expect(commands(promoted, { b }, false, promoted)).toEqual(['primary/b health up']);
    expect(commands(promoted, { b }, false)).toEqual([]);
    expect(commands(promoted, { b }, false, cluster('a', { a: PRIMARY, b: PRIMARY }))).toEqual([]);
    expect(commands(promoted, { a: UP, b }, false, promoted)).toEqual([]);
    expect(commands(promoted, { b: { lastCheck } }, false, promoted)).toEqual([]);
  },
);

test("an operator's maintenance mode is respected", () => {
  expect(commands(promoted, { b: { isDisabled: true } })).toEqual([]);
});

test('servers with other names are matched by address, and left alone if the leader is not among them', () => {
  const elsewhere = { address: { host: 'b', port: 5432 } };
  expect(commands(promoted, { x: UP, y: elsewhere })).toEqual(['primary/x health down', 'primary/y health up']);
  expect(commands(promoted, { x: UP })).toEqual([]);
});

test('reads leave a replica that stops or is promoted', () => {
  const reading = { ...UP, backend: 'replicas' };
  const seen = cluster('b', { a: { state: 'stopping' }, b: PRIMARY, c: {} });
  expect(commands(seen, { a: reading, b: reading, c: reading })).toEqual([
    'replicas/a health down',
    'replicas/b health down',
  ]);
});
