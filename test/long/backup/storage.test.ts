// Each kind of storage, with the generated configuration and a local server.
import { writeFileSync } from 'node:fs';
import { describe, expect, onTestFinished, test } from 'vitest';
import { assertWritable } from '../../../src/features/backup/archive/suspension.ts';
import { wrapperScript } from '../../../src/features/backup/member/scripts.ts';
import { readInfo } from '../../../src/features/repository/pgbackrest/catalog.ts';
import type { ConfigInput } from '../../../src/features/repository/pgbackrest/config.ts';
import { writeRepository } from '../../../src/features/repository/pgbackrest/repository.ts';
import { runPgBackRest } from '../../../src/features/repository/pgbackrest/run.ts';
import { featureProblem } from '../../../src/features/host/problem-of.ts';
import { archiveCurrentWal } from '../../../src/features/restore/archive-wal.ts';
import { endInspection, inspect } from '../../../src/features/restore/inspect.ts';
import { settingsFor } from '../../../src/features/repository/settings.ts';
import { findServerOwner } from '../../../src/local/process/postgres-account.ts';
import { deadlineIn } from '../../../src/system/deadline.ts';
import { hasPgBackRest, NEWEST_PGBACKREST } from '../../support/backups.ts';
import { LoneServer, valueAt } from '../../support/lone-server.ts';
import { realClock } from '../../support/real-clock.ts';
import { scratchDirectory } from '../../support/restores.ts';
import {
  hasServer,
  startAzurite,
  startEmptyGcs,
  startMinio,
  startProxy,
  startSshd,
} from '../../support/storage-servers.ts';

const EMPTY = 'KN0124';
const DENIED = 'KN0125';
const WRONG_PASSPHRASE = 'KN0122';
const soon = () => deadlineIn(realClock, 120_000);

describe.each(['pgbackrest', NEWEST_PGBACKREST])('with %s', (program) => {
  const sourcesOf = (repository: object, passphrase = 'a #b=c') => ({
    local: { kornak: { backup: { program, repository, passphrase } } },
    shared: {},
  });

  function open(sources: ReturnType<typeof sourcesOf>, more: Partial<ConfigInput> = {}) {
    const owner = findServerOwner();
    const input = { settings: settingsFor(sources), stanza: 'demo', dir: scratchDirectory(), ...more };
    return writeRepository(input, owner && { ...owner, user: 'postgres' }, soon());
  }

  async function expectCode(code: string, repository: object, passphrase?: string): Promise<void> {
    const found = await readInfo(await open(sourcesOf(repository, passphrase)), soon()).catch((error: unknown) =>
      featureProblem('backup', error),
    );
    expect(found, JSON.stringify(found)).toMatchObject({ code });
  }

  /** Restores a row that only the archived WAL has. */
  async function expectRoundTrip(storage: object): Promise<void> {
    const dir = scratchDirectory();
    const sources = sourcesOf(storage);
    const server = await LoneServer.start(15, undefined, { archive_command: `sh ${dir}/pgbackrest archive-push %p` });
    const repository = await open(sources, {
      dir,
      server: { dataDir: server.dataDir, port: 5432, user: 'postgres', database: 'postgres' },
    });
    writeFileSync(`${dir}/pgbackrest`, wrapperScript(repository, settingsFor(sources)));
    for (const command of ['stanza-create', 'backup'])
      await runPgBackRest(repository, { command, env: { PGHOST: server.dir }, deadline: soon() });
    await assertWritable(repository, soon());
    await server.sql('create table orders as select 7 as value');
    const live = server.restoreHost();
    expect(await archiveCurrentWal(live)).toBe(true);
    const host = { ...live, dataDir: `${server.dir}/elsewhere`, context: { ...live.context, sources: () => sources } };
    onTestFinished(async () => void (await endInspection(host)));
    const copy = await inspect(host, { target: { kind: 'latest', value: '' }, inspect: true }, () => undefined);
    expect(await valueAt({ host: copy.socket_dir, port: copy.port }, 'table orders')).toBe('7');
    await expectCode(WRONG_PASSPHRASE, storage, 'another');
  }

  describe.skipIf(!hasServer('minio') || !hasPgBackRest(program, '2.41'))('S3', () => {
    const bucket = hasPgBackRest(program, '2.58') ? 'backups.example.com' : 'backups';

    test(`needs the session token, and restores from bucket ${bucket} with a KMS key`, async () => {
      const { s3, session } = await startMinio(bucket);
      await expectCode(EMPTY, { s3: { ...s3, ...session } });
      await expectCode(DENIED, { s3: { ...s3, ...session, token: undefined } });
      await expectRoundTrip({ s3: { ...s3, ...session, kms_key_id: 'backups' } });
    });

    if (hasPgBackRest(program, '2.57'))
      test('restores by IP address, while every fifth request gets HTTP 429', async () => {
        const { s3 } = await startMinio();
        const { settings, state } = await startProxy(s3);
        state.throttles = (nth) => nth % 5 === 0;
        await expectRoundTrip({ s3: { ...s3, ...settings } });
        expect(state.throttled).toBeGreaterThan(10);
      });
  });

  describe.skipIf(!hasServer('azurite') || !hasPgBackRest(program, '2.41'))('Azure', () => {
    test('needs the account key or a signature, and restores', async () => {
      const { azure, sas } = await startAzurite();
      await expectCode(EMPTY, { azure });
      await expectCode(EMPTY, { azure: { ...azure, key_type: 'sas', key: `?${sas}` } });
      await expectCode(DENIED, { azure: { ...azure, key: 'AAAA' } });
      await expectRoundTrip({ azure: { ...azure, prefix: 'shop/' } });
    });
  });

  // Debian 12's pgBackRest has no SFTP.
  if (program === NEWEST_PGBACKREST)
    describe.skipIf(!hasServer('sshd') || !hasPgBackRest(program, '2.53'))('SFTP', () => {
      test('access needs the right keys on both sides', async () => {
        const { sftp, otherKey, otherHost } = await startSshd();
        await expectCode(EMPTY, { sftp });
        await expectCode(DENIED, { sftp: { ...sftp, key: otherKey } });
        await expectCode(DENIED, { sftp: { ...sftp, known_hosts: otherHost } });
      });

      test('restores', async () => expectRoundTrip({ sftp: (await startSshd()).sftp }));
    });

  test.skipIf(!hasPgBackRest(program, '2.41'))('GCS access uses the service key and the bucket', async () => {
    const { gcs } = await startEmptyGcs();
    await expectCode(EMPTY, { gcs });
    await expectCode(DENIED, { gcs: { ...gcs, bucket: 'other' } });
  });
});
