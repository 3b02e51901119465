// A cluster that requires client certificates for PostgreSQL's three roles and for the REST API.
import { execFileSync } from 'node:child_process';
import { dirname } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { makeCertificates } from '../../support/certificates.ts';
import { prepareCluster, until } from '../../support/kornak-cluster.ts';

test('cloning, streaming, failover and pg_rewind work with client certificates and an encrypted key', async () => {
  const files = makeCertificates();
  const cluster = await prepareCluster({ members: ['a', 'b'], dcs: { synchronous_mode: true } });
  onTestFinished(() => cluster.stop().finally(() => files.remove()));
  const locked = `${files.clientKey}.locked`;
  const passphrase = 'open-sesame';
  execFileSync('openssl', [
    'pkey',
    '-in',
    files.clientKey,
    '-out',
    locked,
    '-aes128',
    '-passout',
    `pass:${passphrase}`,
  ]);
  execFileSync('chown', ['-R', `--reference=${cluster.member('a').dir}`, dirname(locked)]);
  const login = {
    sslmode: 'verify-full',
    sslrootcert: files.ca,
    sslcert: files.clientCert,
    sslkey: locked,
    sslpassword: passphrase,
  };
  for (const member of cluster.members)
    await member.edit({
      restapi: {
        certfile: files.serverCert,
        keyfile: files.serverKey,
        cafile: files.ca,
        verify_client: 'required',
        allowlist_include_members: true,
      },
      ctl: { certfile: files.clientCert, keyfile: locked, keyfile_password: passphrase },
      postgresql: {
        authentication: { superuser: { ...login, sslmode: 'verify-ca' }, replication: login, rewind: login },
        parameters: {
          ssl: true,
          ssl_cert_file: files.serverCert,
          ssl_key_file: files.serverKey,
          ssl_ca_file: files.ca,
        },
        pg_hba: ['all', 'replication'].map(
          (database) => `hostssl ${database} all all scram-sha-256 clientcert=verify-ca`,
        ),
      },
    });
  const synchronous = (leader: string) =>
    until(
      `${leader} leads with a synchronous standby`,
      async () => {
        const keys = await cluster.storeDump();
        return (
          keys.includes('"streaming"') && new RegExp(`/sync {"leader":"(${leader})".*"sync_standby":"`).exec(keys)?.[1]
        );
      },
      60_000,
    );
  cluster.startAll();
  const first = cluster.member(await synchronous('.'));
  await expect(first.sql('select')).rejects.toThrow('no encryption');
  expect((await cluster.ctl('edit-config', '--dry-run', '-p', 'max_connections=90')).stderr).toMatch(
    /scratch start +passed/,
  );
  await first.killNode();
  const second = first.name === 'a' ? 'b' : 'a';
  await until('the other leads', async () => (await cluster.storeDump()).includes(`/leader ${second}`));
  first.start();
  await until('it is rewound', async () => (await first.log()).includes('member.rewound'), 60_000);
  await synchronous(second);
  for (const member of cluster.members) expect(await member.log()).not.toContain(passphrase);
});
