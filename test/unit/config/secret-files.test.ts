import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { load } from '../../../src/config/load.ts';
import { mergePatch } from '../../../src/core/settings/merge-patch.ts';
import type { SettingMap } from '../../../src/core/settings/read-settings.ts';
import { loadCtlConfig } from '../../../src/client/ctl-config.ts';

const dir = mkdtempSync(join(tmpdir(), 'kornak-secrets-'));
afterAll(() => rmSync(dir, { recursive: true }));

function file(name: string, text: string, mode = 0o600): string {
  writeFileSync(join(dir, name), text, { mode });
  return join(dir, name);
}

function memberFile(patch: SettingMap): string {
  const base = {
    scope: 'shop',
    name: 'pg1',
    restapi: { listen: '10.0.0.1:8008' },
    etcd3: { host: '10.0.0.1:2379' },
    postgresql: { listen: '10.0.0.1:5432', data_dir: '/data', authentication: { replication: { username: 'r' } } },
  };
  return file('member.yml', JSON.stringify(mergePatch(base, patch).value));
}

const superuser = (role: SettingMap): string => memberFile({ postgresql: { authentication: { superuser: role } } });

describe('passwords from files', () => {
  it('are read for every section, without the final line break', async () => {
    const password_file = file('secret', ` па'ро"ль: 0123 \r\n \r\n`);
    const { config } = await load(
      [
        memberFile({
          restapi: { authentication: { username: 'admin', password_file } },
          etcd3: { username: 'kornak', password_file },
          ctl: { keyfile_password_file: password_file },
          postgresql: { authentication: { superuser: { password_file, sslpassword_file: password_file } } },
        }),
      ],
      { KORNAK_REPLICATION_PASSWORD_FILE: password_file },
    );
    const secrets = [
      config?.restapi.authentication?.password,
      config?.etcd.password,
      config?.ctl.keyPassword,
      config?.postgresql.superuser.password,
      config?.postgresql.superuser.sslPassword,
      config?.postgresql.replication.password,
    ];
    expect(secrets.map((secret) => secret?.reveal())).toEqual(secrets.map(() => ` па'ро"ль: 0123 `));
  });

  it.each([
    ['a missing file', () => ({ password_file: join(dir, 'missing') }), 'unusablePath'],
    ['a directory', () => ({ password_file: dir }), 'unusablePath'],
    ['a relative path', () => ({ password_file: 'secret' }), 'unusablePath'],
    ['an empty file', () => ({ password_file: file('empty', '\n') }), 'unusablePath'],
    ['two lines', () => ({ password_file: file('lines', 'hunter2\nhunter3\n') }), 'unusablePath'],
    ['both keys', () => ({ password: 'hunter2', password_file: file('both', 'hunter3') }), 'conflictingSettings'],
  ])('refuse %s', async (_, role, kind) => {
    const { config, findings } = await load([superuser(role())], {});
    expect(config).toBeUndefined();
    expect(findings[0]).toMatchObject({ kind, path: 'postgresql.authentication.superuser.password_file' });
    expect(JSON.stringify(findings)).not.toContain('hunter');
  });

  it('cause a warning if every user can read them', async () => {
    const { config, findings } = await load([superuser({ password_file: file('open', 'x', 0o644) })], {});
    expect(config).toBeDefined();
    expect(findings.map(({ kind }) => kind)).toContain('ineffectiveSecurity');
  });

  it('are read by kornakctl only where it needs them', async () => {
    const configFile = memberFile({
      restapi: { authentication: { username: 'admin', password_file: file('api', 'hunter2\n') } },
      postgresql: { authentication: { superuser: { password_file: join(dir, 'missing') } } },
    });
    const config = await loadCtlConfig({ configFile, dcsUrl: undefined, isInsecure: false }, {});
    expect(config.authentication?.password.reveal()).toBe('hunter2');
  });
});
