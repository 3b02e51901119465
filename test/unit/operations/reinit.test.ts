import { expect, test } from 'vitest';
import { planReinit } from '../../../src/client/operations/reinit.ts';
import { decodeDynamicConfig } from '../../../src/core/settings/dynamic-config.ts';
import { CTL_ERRORS } from '../../../src/errors/ctl.ts';
import { MockCluster } from '../../support/mock-cluster.ts';
import { failure } from '../ctl/a-session.ts';

async function warningsForPg2(damaged: readonly string[], removesData: boolean) {
  const cluster = new MockCluster();
  for (const [name, member] of Object.entries(cluster.members)) {
    const concerns = damaged.includes(name) ? [{ kind: 'damage', detail: 'one page' }] : [];
    member.data = { replication_state: 'streaming', kornak: { protocol: 1, can: [], concerns } };
  }
  const { view } = await cluster.session().dcs.read('shop');
  return planReinit(view, { names: ['pg2'], isForced: true, fromLeader: false, removesData }).warnings;
}

test.each([[[]], [['pg1']], [['pg2']], [['pg1', 'pg2', 'pg3']]])('damage on %j is no reason to warn', async (names) => {
  expect(await warningsForPg2(names, true)).toEqual([]);
});

test('the last healthy replica is reinitialized with a warning', async () => {
  expect(await warningsForPg2(['pg3'], true)).toHaveLength(1);
});

test.each([
  [true, ['pg2', 'pg3'], 1],
  [true, ['pg2'], 0],
  [false, ['pg2', 'pg3'], 0],
])('with require_standby %s, a reinit of %j says that commits will wait', async (isRequired, names, count) => {
  const cluster = new MockCluster();
  for (const member of Object.values(cluster.members)) member.data = { replication_state: 'streaming' };
  const { view } = await cluster.session().dcs.read('shop');
  const { config } = decodeDynamicConfig({ synchronous_mode: true, kornak: { require_standby: isRequired } });
  const request = { names, isForced: true, fromLeader: false };
  const { warnings } = planReinit({ ...view, config: { ...view.config, value: config } }, request);
  expect(warnings.filter(({ message }) => message.includes('kornakctl continue-alone'))).toHaveLength(count);
});

test('the last good copy may be moved aside, but not deleted', async () => {
  expect((await warningsForPg2(['pg1', 'pg3'], false))[0]).toMatchObject({ code: CTL_ERRORS.reinitLastGoodCopy.code });
  await expect(warningsForPg2(['pg1', 'pg3'], true)).rejects.toMatchObject(failure(CTL_ERRORS.reinitLastGoodCopy));
});
