// The commands for a member that has come back at another address.
import { expect, test } from 'vitest';
import { moveCommands } from '../../../src/features/routing/haproxy/plan.ts';
import { routedMembers } from '../../../src/features/routing/members.ts';
import { member, view } from '../../support/core-builders.ts';

function verbs(isDisabled: boolean, replaces: boolean): readonly string[] {
  const seen = view({ members: [member('a')] });
  const address = { host: '10.0.0.99', port: 5432 };
  const state = { isDisabled, isDraining: false, isUp: false, lastCheck: 'failed' } as const;
  const situation = {
    view: seen,
    members: routedMembers(seen),
    servers: [{ backend: 'primary', name: 'a', address, checkAddress: address, ...state }],
    isChangeRecent: false,
    isPrimaryNew: false,
    resolve: (host: string) => [host],
  };
  return moveCommands(situation, '', replaces).flatMap((text) => /^(add|del) server|check-addr/.exec(text)?.[0] ?? []);
}

test('a server is replaced only on request, and never one that an operator has disabled', () => {
  expect(verbs(false, false)).toEqual(['check-addr']);
  expect(verbs(false, true)).toEqual(['del server', 'add server']);
  expect(verbs(true, true)).toEqual([]);
});
