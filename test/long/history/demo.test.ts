import { expect, test } from 'vitest';
import { DemoRig } from '../../integration/demo/demo-rig.ts';

test('the demo drops an index, and the history names the query', async () => {
  const demo = new DemoRig();
  const { code, text } = await demo.run('--members', '1', '--script', 'drop-index; wait 55; quit');
  expect(code, text).toBe(0);
  expect(text).toMatch(/DROP INDEX[^]*became slower[^]*FROM baskets WHERE[^]*#\/performance\?from=/);
  expect(demo.leftProcesses()).toEqual([]);
});
