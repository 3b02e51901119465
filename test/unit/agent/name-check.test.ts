import { describe, expect, test } from 'vitest';
import { checkName } from '../../../src/agent/name-check.ts';
import { AGENT_ERRORS } from '../../../src/errors/agent.ts';
import { Refusal } from '../../../src/system/refusal.ts';
import { FakeClock, FakeLog, FakeStore } from '../../support/runtime-ports.ts';

const prefix = '/service/demo/';

async function startAs(name: string, present: readonly string[]): Promise<unknown> {
  const store = new FakeStore(new FakeClock());
  for (const member of present) store.write(`${prefix}members/${member}`, '{}');
  const check = {
    store,
    log: new FakeLog(),
    storePrefix: prefix,
    name,
    isOver: () => false,
    sleep: () => Promise.resolve(),
  };
  return checkName(check).catch((error: unknown) => error);
}

describe('the name of a new member', () => {
  test.each(['Node-1', 'node_1', 'node.1'])('%s is refused beside node-1: they would share a slot', async (name) => {
    const refusal = await startAs(name, ['other', 'node-1']);
    expect(refusal).toBeInstanceOf(Refusal);
    expect(refusal).toMatchObject({ problem: { code: AGENT_ERRORS.slotNameInUse.code } });
    expect(String(refusal)).toContain('node-1');
  });

  test('its own stale key and unrelated names are accepted', async () => {
    expect(await startAs('node-1', ['node-1', 'node-10'])).toMatchObject([{ name: 'node-10' }]);
  });
});
