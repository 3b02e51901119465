import { expect, test } from 'vitest';
import type { ApiReply } from '../../../src/api/client.ts';
import { CTL_ERRORS } from '../../../src/errors/ctl.ts';
import { BATMAN, member } from './a-session.ts';
import { runCtl } from './run-ctl.ts';

const batman = {
  ...BATMAN,
  'members/postgresql0': member(35430, 'primary', ',"kornak":{"protocol":1,"version":"0.9.0","can":[]}'),
};
const VALUES = [{ key: 'kornak.cache.warm', value: true, source: '/etc/kornak/kornak.yml:40' }];
const api = (): ApiReply => ({ kind: 'answered', status: 200, body: JSON.stringify(VALUES) });

test.each([
  ['kornak.cache.warm=false', true],
  ['kornak.health_timeout=20', false],
])("edit-config --set %s warns that a member's file overrides it: %s", async (change, warns) => {
  const { code, session } = await runCtl(['edit-config', '--set', change, '--force'], { clusters: { batman }, api });
  expect([code, session.terminal.talkLines.join().includes(CTL_ERRORS.overriddenLocally.code)]).toEqual([0, warns]);
});
