import { expect, test } from 'vitest';
import type { Instance } from '../../../src/features/copies/instance.ts';
import { replacementNotes } from '../../../src/features/restore/side-effects.ts';
import { registrationWarning } from '../../../src/features/restore/source/registration.ts';
import { member, patroniMember, view } from '../../support/core-builders.ts';

test.each([
  ['is in another etcd', true, view({ initialize: { value: undefined, revision: 0 } })],
  ['has a Patroni member', true, view({ members: [member('a'), patroniMember('b')] })],
  ['has operation records', false, view({ members: [member('a')] })],
])('the plan warns about expiry if the source %s: %s', (_, warns, origin) => {
  const request = { target: { kind: 'latest', value: '' }, from_cluster: 'shop' } as const;
  expect(registrationWarning({ context: { scope: 'copy' } } as Instance, request, origin) !== undefined).toBe(warns);
});

test('the plan names subscriptions and slots, and warns about both if the primary cannot be asked', () => {
  expect(replacementNotes({ subscriptions: [], logical_slots: [] })).toEqual([]);
  expect(replacementNotes({ subscriptions: ['prices'], logical_slots: ['sales'] })).toEqual([
    expect.stringContaining('prices'),
    expect.stringContaining('sales'),
  ]);
  expect(replacementNotes(undefined)).toHaveLength(2);
});
