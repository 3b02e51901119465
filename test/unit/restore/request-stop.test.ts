import { expect, test } from 'vitest';
import { decodeRestore } from '../../../src/core/layout/restore-key.ts';
import type { RestorePhase } from '../../../src/core/model/restore.ts';
import { RESTORE_ERRORS } from '../../../src/errors/features/restore.ts';
import type { Host } from '../../../src/features/restore/host.ts';
import { requestStop } from '../../../src/features/restore/run/cluster-keys.ts';
import type { Op } from '../../../src/ports/store.ts';
import { PROCESS_CLOCK } from '../../../src/system/process-clock.ts';
import { configKey, view } from '../../support/core-builders.ts';

/** Member a, whose restore r1 is in this phase. `written` collects the phases that it writes to etcd. */
function restoring(phase: RestorePhase, paused: boolean) {
  const restore = { value: { run: { id: 'r1', member: 'a', phase }, restored: undefined }, revision: 10 };
  const cluster = view({ restore, config: configKey({ pause: paused }), members: [] });
  const written: (RestorePhase | undefined)[] = [];
  const txn = ({ success }: { success: readonly Op[] }) => {
    for (const op of success) if (op.kind === 'put') written.push(decodeRestore(op.value).value?.run?.phase);
    return Promise.resolve({ kind: 'done' });
  };
  const dcs = { read: () => Promise.resolve({ view: cluster }) };
  const context = { name: 'a', scope: 'demo', clock: PROCESS_CLOCK, dcs, store: { txn } };
  const host = { context, member: { config: () => ({ storePrefix: '/service/demo/' }) } } as unknown as Host;
  return { host, written };
}

test('a prepared restore stops the cluster', async () => {
  const { host, written } = restoring('preparing', false);
  await requestStop(host, 'r1');
  expect(written).toEqual(['stopping']);
});

test('a cluster that was paused while the copy was prepared is not stopped', async () => {
  const { host, written } = restoring('preparing', true);
  await expect(requestStop(host, 'r1')).rejects.toMatchObject({
    problem: { code: RESTORE_ERRORS.clusterNotReady.code },
  });
  expect(written).toEqual([]);
});

test('a pause does not fail a restore that is already stopping the cluster', async () => {
  const { host, written } = restoring('stopping', true);
  await requestStop(host, 'r1');
  expect(written).toEqual([]);
});
