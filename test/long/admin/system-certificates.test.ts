import { chmod, mkdir, writeFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { namespacesMissing } from '../../../lab/network/namespaces.ts';
import { run, runChecked } from '../../../src/local/process/run.ts';
import { createAuthority, issueCertificate } from '../../../src/features/admin/tls/authority.ts';
import { ownCluster, START_MS_MAX } from '../../support/cluster-fixtures.ts';

const isMissing = namespacesMissing() !== undefined || (await run(['getent', 'group', 'ssl-cert'])).code !== 0;

test.skipIf(isMissing)(
  "PostgreSQL serves a key from Debian's /etc/ssl/private (needs root and the group ssl-cert)",
  async () => {
    const parameters = {
      ssl: 'on',
      ssl_cert_file: '/etc/ssl/certs/server.crt',
      ssl_key_file: '/etc/ssl/private/server.key',
    };
    const cluster = await ownCluster({ members: ['a'], parameters });
    const ssl = `${cluster.dir}/ssl`;
    const pair = await issueCertificate(
      await createAuthority('test', new Date()),
      { commonName: 'a', hosts: ['127.0.0.1'] },
      new Date(),
    );
    for (const name of ['certs', 'private']) await mkdir(`${ssl}/${name}`, { recursive: true });
    await writeFile(`${ssl}/certs/server.crt`, pair.certificate);
    await writeFile(`${ssl}/private/server.key`, pair.key, { mode: 0o640 });
    await chmod(`${ssl}/private`, 0o710);
    await runChecked(['chgrp', '-R', 'ssl-cert', `${ssl}/private`]);

    cluster.member('a').start([], ['unshare', '--mount', 'sh', '-c', 'mount --bind "$0" /etc/ssl && exec "$@"', ssl]);
    const member = await cluster.healthy(START_MS_MAX);
    expect(await member.show('ssl')).toBe('on');
    const status = await cluster.ctl('tls', 'status', '--json');
    expect(JSON.parse(status.stdout)).toMatchObject([
      { services: ['postgresql'], status: 'ok' },
      { status: 'TLS is off' },
    ]);
  },
);
