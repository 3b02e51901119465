// A node's key deletes every object in a locked bucket, and the machine is lost too. The tests build on each other.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { SHARED } from '../../../lab/machines/machine.ts';
import { machinesMissing } from '../../../lab/machines/machines.ts';
import { selfSigned } from '../../../src/features/backup/operations/certificate.ts';
import { shellCommand } from '../../../src/system/shell-quote.ts';
import { BUCKET_PAGE, createLockedBucket } from '../../support/locked-bucket.ts';
import { type Client, clusterFile, SetupLab } from '../../support/setup-lab.ts';
import { hasServer } from '../../support/storage-servers.ts';
import { LOST_COMMIT } from '../../support/violations.ts';
import { archiveNow } from './application.ts';
import { runSection } from './page.ts';

const MINIO = '/opt/kornak-test/minio';
const ENDPOINT = '10.0.0.5:9000';
const ADMINISTRATOR = { key: 'administrator', key_secret: 'only-for-this-test' };
const FILE = clusterFile(
  [1],
  `backup:
  repository:
    s3: {bucket: backups, endpoint: '${ENDPOINT}', verify_tls: false, key: {secret: key}, key_secret: {secret: key_secret}, token: {secret: token}}
  passphrase: {secret: passphrase}
  schedule: {full: 'off', diff: 'off'}
`,
);
const REBUILD = '--from-backup --take-over-archive --force';

describe.skipIf(machinesMissing() ?? !hasServer('minio'))('an emptied bucket', { timeout: 600_000 }, () => {
  let lab: SetupLab;
  let client: Client;
  let bucket: Awaited<ReturnType<typeof createLockedBucket>>;

  beforeAll(async () => {
    lab = await SetupLab.create(1, { debian: 13, readOnly: [MINIO] });
    const { operator } = lab;
    const { certificate, key } = await selfSigned('ops', 'ops');
    await operator.run(`cat > ${SHARED}/public.crt`, certificate);
    await operator.run(
      `cat > ${SHARED}/private.key; mkdir shop.secrets
      systemd-run -E MINIO_ROOT_USER=${ADMINISTRATOR.key} -E MINIO_ROOT_PASSWORD=${ADMINISTRATOR.key_secret} -E MINIO_UPDATE=off -E MINIO_BROWSER=off \\
        -E HOME=/root ${MINIO}/bin/minio server --address=${ENDPOINT} --certs-dir=${SHARED} ${SHARED}/minio`,
      key,
    );
    bucket = await createLockedBucket(
      (path, ...args) =>
        operator.run(shellCommand('curl', '-sSk', '--fail-with-body', ...args, `https://${ENDPOINT}${path}`)),
      ADMINISTRATOR,
    );
    for (const [name, value] of Object.entries({ ...bucket.keys, passphrase: 'sesame' }))
      await operator.run(`cat > shop.secrets/${name}`, value);
    client = lab.client(await lab.apply(FILE));
    await lab.node(1).run('kornakctl backup create');
    await client.sql('CREATE TABLE orders AS SELECT generate_series(1, 1000) AS n');
    await archiveNow(lab, 1);
  });
  afterAll(() => lab.remove());

  it('was tested by apply, which refuses a wrong key, and warns of a known fault as doctor does', async () => {
    expect((await bucket.objects()).join()).not.toContain('kornak-access-test');
    await lab.operator.run('cat > shop.secrets/wrong', 'wrong-secret');
    expect((await lab.tryApply(FILE.replace('{secret: key_secret}', '{secret: wrong}'))).stderr).toContain('KN0137');
    const { stdout } = await lab.plan(FILE);
    expect(stdout).toMatch(/Warning: On pg1, pgBackRest 2\.55.*HTTP 429/);
    // The hosts have kept their key. Only the list of the secrets' revisions has grown.
    expect(stdout.match(/(?<=^ +change ).*/gm)).toEqual(['/etc/kornak/secrets-history.json']);
    expect((await lab.node(1).try('kornakctl doctor')).stdout).toMatch(/pgBackRest 2\.55.* does not repeat/);
  });

  it('is enough to rebuild the cluster', async () => {
    await runSection(lab.room, 'Test it', {}, BUCKET_PAGE);
    const time = { '2024-01-16 12:00:00': await bucket.deleteEverything() };
    await runSection(lab.room, 'After a deletion', time, BUCKET_PAGE);
    await lab.node(1).wipe();
    expect((await lab.tryApply(FILE, REBUILD)).stderr).toMatch(/KN271[23][^]*--repo-time/);
    await runSection(
      lab.room,
      'If the machines are lost or untrusted',
      { ...time, '--from-backup': '--from-backup --force' },
      BUCKET_PAGE,
    );
    expect(await client.sql('SELECT count(*) FROM orders'), LOST_COMMIT).toBe('1000');
    expect((await bucket.objects()).filter((key) => !key.startsWith('restored-'))).toEqual([]);
  });

  it('has the new backups where a rebuild with the original file finds and continues them', async () => {
    await client.sql('INSERT INTO orders VALUES (0)');
    await archiveNow(lab, 1);
    await lab.node(1).wipe();
    await lab.apply(FILE, REBUILD);
    expect(await client.sql('SELECT count(*) FROM orders'), LOST_COMMIT).toBe('1001');
    await archiveNow(lab, 1);
    expect(new Set((await bucket.objects()).map((key) => key.split('/')[0])).size).toBe(1);
  });
});
