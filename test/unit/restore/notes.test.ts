import { expect, test } from 'vitest';
import type { Host } from '../../../src/features/copies/host.ts';
import { replacementNotes } from '../../../src/features/restore/side-effects.ts';
import { registrationWarning } from '../../../src/features/restore/source/registration.ts';
import { member, view } from '../../support/core-builders.ts';

const running = (...can: string[]) => view({ members: [member('a', { kornak: { protocol: 1, can } })] });

test.each([
  ['is in another etcd', true, view({ initialize: { value: undefined, revision: 0 } })],
  ['runs 0.2.0', true, running('restore')],
  ['has operation records', false, running('restore', 'stop')],
])('the plan warns about expiry if the source %s: %s', (_, warns, origin) => {
  const request = { target: { kind: 'latest', value: '' }, from_cluster: 'shop' } as const;
  expect(registrationWarning({ context: { scope: 'copy' } } as Host, request, origin) !== undefined).toBe(warns);
});

test('the plan names subscriptions and slots, and warns about both if the primary cannot be asked', () => {
  expect(replacementNotes({ subscriptions: [], logical_slots: [] })).toEqual([]);
  expect(replacementNotes({ subscriptions: ['prices'], logical_slots: ['sales'] })).toEqual([
    expect.stringContaining('prices'),
    expect.stringContaining('sales'),
  ]);
  expect(replacementNotes(undefined)).toHaveLength(2);
});
