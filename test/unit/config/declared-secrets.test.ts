import { expect, test } from 'vitest';
import { MEMBER_FILE } from '../../../src/config/sections/member-file.ts';
import type { LocalInfo } from '../../../src/config/settings/declaration.ts';
import { withoutMemberSecrets } from '../../../src/config/settings/secrets.ts';
import { withoutSecrets } from '../../../src/core/settings/hidden-secrets.ts';
import { withoutSecretValues } from '../../../src/features/monitor/secrets.ts';

function secretKeys({ settings = {} }: LocalInfo): readonly string[] {
  return Object.values(settings).flatMap((info) =>
    info.isSecret ? [info.key] : secretKeys(info).map((key) => `${info.key}.${key}`),
  );
}

test.each(secretKeys(MEMBER_FILE))('%s is masked in the effective settings and in a bundle', (key) => {
  expect(withoutMemberSecrets({ [key]: 'private' })).toEqual({ [key]: '***' });
  expect(withoutSecretValues('private', key)).toBe('***');
});

test('the addresses and headers of alert channels are masked, and other values stay', () => {
  const channels = [{ slack: { webhook_url: 'https://h/private' } }, { webhook: { headers: { 'X-Sig': 'private' } } }];
  const kornak = { alerts: { heartbeat_url: 'https://h/private', channels, enabled: true } };
  const shown = withoutMemberSecrets({ name: 'a', kornak, bootstrap: { dcs: { kornak } } });
  expect(JSON.stringify([shown, withoutSecrets({ kornak })])).not.toContain('private');
  expect(shown).toMatchObject({ name: 'a', kornak: { alerts: { enabled: true, channels: [{ slack: {} }, {}] } } });
});
