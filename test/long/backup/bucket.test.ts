// A bucket in MinIO as a provider's would be: behind an IP address, slow, throttling, or with a limited key.
import { writeFileSync } from 'node:fs';
import { describe, expect, test, vi } from 'vitest';
import { wrapperScript } from '../../../src/features/backup/member/scripts.ts';
import { runBackup } from '../../../src/features/backup/operations/backup.ts';
import { programFaults } from '../../../src/features/health/facts/program-faults.ts';
import { readInfo } from '../../../src/features/repository/pgbackrest/catalog.ts';
import { writeRepository } from '../../../src/features/repository/pgbackrest/repository.ts';
import { runPgBackRest } from '../../../src/features/repository/pgbackrest/run.ts';
import { settingsFor } from '../../../src/features/repository/settings.ts';
import { PACKAGE_ROOT } from '../../../src/local/paths.ts';
import { findServerOwner } from '../../../src/local/process/postgres-account.ts';
import { argumentsOf, liveProcesses } from '../../../src/local/process/processes.ts';
import { checkRepository } from '../../../src/setup/apply/check-repository.ts';
import { StepRunner } from '../../../src/setup/apply/step-runner.ts';
import { openProgram } from '../../../src/setup/remote/shell.ts';
import { deadlineIn } from '../../../src/system/deadline.ts';
import { hasPgBackRest, NEWEST_PGBACKREST } from '../../support/backups.ts';
import { until } from '../../support/kornak-cluster.ts';
import { createLockedBucket, xmlValues } from '../../support/locked-bucket.ts';
import { LoneServer } from '../../support/lone-server.ts';
import { realClock } from '../../support/real-clock.ts';
import { now, orderCount, restore, scratchDirectory, withRepository } from '../../support/restores.ts';
import { hasServer, startAzurite, startMinio, startProxy, startSshd } from '../../support/storage-servers.ts';

const soon = () => deadlineIn(realClock, 120_000);
const sourcesOf = (backup: object) => ({ local: { kornak: { backup } }, shared: {} });
const PROGRAMS = ['pgbackrest', NEWEST_PGBACKREST];
const IS_READY = hasServer('minio') && hasPgBackRest('pgbackrest', '2.41') && hasPgBackRest(NEWEST_PGBACKREST, '2.60');

/** Runs apply's step with setup's program for hosts. Returns its warnings, or its error. */
async function applyStep(program: string, s3: object, isRequired = true, repository: object = { s3 }) {
  const spec = { name: 'demo', backup: { program, repository, passphrase: 'sesame' } };
  const warnings: string[] = [];
  const shellFor = () => ({
    open: () => openProgram([process.execPath, `${PACKAGE_ROOT}/dist/bundle/setup-host.cjs`, 'postgres']),
  });
  const step = {
    kind: 'checkRepository',
    isSecond: false,
    isRequired,
    shared: {},
    host: { name: 'n1', address: '10.0.0.1' },
  };
  const context = {
    spec,
    fixed: { 'postgresql.version': 15 },
    secrets: new Map(),
    shellFor,
    warn: (text) => warnings.push(text),
  };
  return checkRepository(new StepRunner(step, context, new AbortController().signal), step).then(
    () => warnings,
    (error) => error.problem ?? error,
  );
}

/** A server that archives into the bucket. `backUp` runs Kornak's backup of it. */
async function serverWith(program: string, s3: object) {
  const dir = scratchDirectory();
  const owner = findServerOwner();
  const settings = settingsFor(sourcesOf({ program, repository: { s3 } }));
  const server = await LoneServer.start(15, undefined, { archive_command: `sh ${dir}/pgbackrest archive-push %p` });
  const local = { dataDir: server.dataDir, port: 5432, user: 'postgres', database: 'postgres' };
  const input = { settings, stanza: 'demo', dir, server: local };
  const repository = await writeRepository(input, owner && { ...owner, user: 'postgres' }, soon());
  writeFileSync(`${dir}/pgbackrest`, wrapperScript(repository, settings));
  const env = { PGHOST: server.dir };
  await runPgBackRest(repository, { command: 'stanza-create', env, deadline: soon() });
  const setup = { repository: () => repository, loginEnvironment: () => env, context: { settings: () => settings } };
  const backUp = (deadline = soon()) => runBackup({ setup, task: { progress: vi.fn() }, deadline }, 'full', []);
  const workers = () =>
    liveProcesses().filter(({ pid }) =>
      ['backup:local', `--config=${dir}/pgbackrest.conf`].every((word) => argumentsOf(pid).includes(word)),
    );
  return { repository, backUp, workers };
}

/** An hour passes in 5 s. */
function fastDeadline() {
  const speed = 720;
  const clock = {
    ...realClock,
    bootMs: () => realClock.bootMs() * speed,
    after: (ms, fire) => realClock.after(ms / speed, fire),
  };
  return deadlineIn(clock, 120_000 * speed);
}

describe.skipIf(!IS_READY).each(PROGRAMS)('with %s', { timeout: 180_000 }, (program) => {
  test("apply's test passes a good bucket and leaves nothing, and stops for wrong settings", async () => {
    const { s3, request } = await startMinio('unused');
    const { keys, objects } = await createLockedBucket(request, s3);
    const good = { ...s3, ...keys, bucket: 'backups' };
    expect(await applyStep(program, good)).toEqual([]);
    expect(await objects()).toEqual([]);
    for (const wrong of [{ key_secret: 'wrong' }, { bucket: 'other' }])
      expect(await applyStep(program, { ...good, ...wrong })).toMatchObject({ code: 'KN0137' });
    // Setup itself may write that file later.
    expect(await applyStep(program, { ...good, ca_file: '/none/ca.crt' })).toEqual([expect.stringContaining('failed')]);
    expect(await applyStep(program, { ...good, key_secret: 'wrong' }, false)).toEqual([expect.stringContaining('403')]);
  });

  test.each([
    ["only pgBackRest's directories", '{Get,Put,Delete}', 'archive/*', []],
    ['only its stanza', '{Get,Put,Delete}', 'archive/demo*', [expect.stringContaining('only listing')]],
    ['no deletion', '{Get,Put}', '*', [expect.stringContaining('could not delete')]],
    ['no writing', '{Get}', '*', expect.objectContaining({ code: 'KN0137' })],
  ])("apply's test with a key for %s", async (_, verbs, path, outcome) => {
    const { s3, request } = await startMinio('unused');
    const Effect = 'Allow';
    const Resource = 'arn:aws:s3:::backups';
    const Action = verbs.match(/\w+/g).map((verb) => `s3:${verb}Object`);
    const Statement = [
      { Effect, Action: 's3:ListBucket', Resource },
      { Effect, Action, Resource: `${Resource}/${path}` },
    ];
    const { keys, asAdministrator } = await createLockedBucket(
      request,
      s3,
      JSON.stringify({ Version: '2012-10-17', Statement }),
    );
    expect(await applyStep(program, { ...s3, ...keys, bucket: 'backups' })).toEqual(outcome);
    // A file there would prevent the creation of the stanza.
    expect(xmlValues(await asAdministrator('GET', '?list-type=2'), 'Key').join()).not.toMatch(/(^|,)archive\/demo\//);
  });

  test('an IP address works unless a known fault says otherwise', async () => {
    const { s3 } = await startMinio();
    const byAddress = { ...s3, ...(await startProxy(s3)).settings };
    const faults = await programFaults(
      sourcesOf({ program, repository: { s3: byAddress } }),
      { dataDir: '/none' },
      soon(),
    );
    const outcome = faults.join().includes('IP address') ? expect.objectContaining({ code: 'KN0137' }) : [];
    expect(await applyStep(program, byAddress)).toEqual(outcome);
  });

  test("throttling only slows apply's test, a listing and the copying of a backup", async () => {
    const { s3 } = await startMinio();
    const { settings, state } = await startProxy(s3);
    const proxied = { ...s3, ...settings, verify_tls: false };
    const { repository, backUp } = await serverWith(program, proxied);
    const throttleNext = (count: number, pattern = /./): void => {
      const end = state.throttled + count;
      state.throttles = (_, request) => state.throttled < end && pattern.test(request);
    };
    // With its own retries, pgBackRest 2.45 gives up on a file at the third refusal.
    throttleNext(3, /^PUT .*\/bundle\/1$/);
    const label = await backUp();
    throttleNext(3);
    expect(await applyStep(program, proxied)).toEqual([]);
    throttleNext(6);
    expect((await readInfo(repository, soon())).backups).toMatchObject([{ label }]);
    expect(state.throttled).toBe(12);
  });

  test('a backup fails once its workers have moved nothing for an hour, and the next one works', async () => {
    const { s3 } = await startMinio();
    const { settings } = await startProxy(s3);
    const { backUp, workers } = await serverWith(program, { ...s3, ...settings, verify_tls: false });
    const stalled = backUp(fastDeadline()).catch((error) => error.problem);
    const { pid } = await until('a worker runs', () => workers()[0]);
    process.kill(pid, 'SIGSTOP');
    expect(await stalled).toMatchObject({ code: 'KN0152' });
    await until('the workers have ended', () => workers().length === 0);
    expect(await backUp()).toMatch(/F$/);
  });
});

describe.skipIf(!IS_READY)('with the newest pgBackRest', { timeout: 180_000 }, () => {
  test.skipIf(!hasServer('azurite') || !hasServer('sshd'))("apply's test passes Azure and SFTP", async () => {
    const [{ azure }, { sftp, otherKey }] = await Promise.all([startAzurite(), startSshd()]);
    const outcomeFor = (repository: object) => applyStep(NEWEST_PGBACKREST, {}, true, repository);
    expect([await outcomeFor({ azure }), await outcomeFor({ sftp })]).toEqual([[], []]);
    expect(await outcomeFor({ sftp: { ...sftp, key: otherKey } })).toMatchObject({ code: 'KN0137' });
  });

  test('a backup may wait for its WAL for longer than an hour', async () => {
    const { s3 } = await startMinio();
    const { settings, state } = await startProxy(s3);
    const { backUp } = await serverWith(NEWEST_PGBACKREST, { ...s3, ...settings });
    const deadline = fastDeadline();
    let untilMs: number | undefined;
    state.throttles = (_, request) => {
      if (/^PUT .*\/backup_label/.test(request)) untilMs ??= deadline.clock.bootMs() + 5_400_000;
      return request.includes('archive') && deadline.clock.bootMs() < (untilMs ?? 0);
    };
    expect(await backUp(deadline)).toMatch(/F$/);
    expect(state.throttled).toBeGreaterThan(0);
  });

  test('a member backs up and restores by IP address, while every fifth request gets HTTP 429', async () => {
    const { s3 } = await startMinio();
    const { settings, state } = await startProxy(s3);
    state.throttles = (nth) => nth % 5 === 0;
    const { key, key_secret, bucket } = s3;
    const local = { program: NEWEST_PGBACKREST, passphrase: 'sesame', repository: { s3: { key, key_secret } } };
    const { leader } = await withRepository(
      { members: ['a'], more: () => ({ kornak: { backup: local } }) },
      { repository: { path: null, s3: { bucket, ...settings } } },
    );
    await leader.sql('delete from orders where id > 500');
    const target = await now(leader);
    await leader.sql('drop table orders');

    await restore(leader, '--to-time', target);

    expect(await orderCount(leader)).toBe(500);
    expect(state.throttled).toBeGreaterThan(10);
    expect((await leader.api('/kornak/monitor/inspection')).json).toMatchObject({ known_faults: [] });
  });
});
