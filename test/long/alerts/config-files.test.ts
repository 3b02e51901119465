// The check of a member's files, on each version of PostgreSQL and without an agent. A real restart says which answer is right.
import { readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import type { LocalMember } from '../../../src/features/feature.ts';
import { agentFileMistakes, brokenFiles } from '../../../src/features/health/facts/config-files.ts';
import { logLanguage } from '../../../src/features/health/facts/log-language.ts';
import { serverFileMistakes } from '../../../src/features/health/facts/server-files.ts';
import { runChecked } from '../../../src/local/process/run.ts';
import { until } from '../../../src/local/wait.ts';
import { deadlineIn } from '../../../src/system/deadline.ts';
import { makeCertificates } from '../../support/certificates.ts';
import { LoneServer } from '../../support/lone-server.ts';
import { describeVersions, SUPPORTED_VERSIONS } from '../../support/postgres-versions.ts';
import { realClock } from '../../support/real-clock.ts';
import { scratchDirectory } from '../../support/restores.ts';

const BASE = 'postgresql.base.conf';
const AUTO = 'postgresql.auto.conf';
const WITH_TLS = "ssl = on\nssl_cert_file = 'own.crt'\nssl_key_file = 'own.key'";

/** The file, the line that is added to it, and the file that is to blame if the start fails. */
const EDITS: readonly (readonly [string, string, string?])[] = [
  [BASE, '# nothing'],
  [BASE, 'shared_buffers = 24MB\nmax_connections = 33'],
  [AUTO, `shared_preload_libraries = 'pg_stat_statements, "$libdir/auto_explain"'`],
  [BASE, "app.secret = 'hunter2'\ninclude_if_exists 'absent.conf'"],
  [BASE, 'work_mem = 1G\nwork_mem = 1MB'],
  [BASE, 'maintenance_work_mem = 1G', BASE],
  [BASE, "shared_buffers = 'hunter2'", BASE],
  [BASE, 'max_connections = 0', BASE],
  [BASE, 'wrok_mem = 1MB', BASE],
  [BASE, 'app.secret = a hunter2', BASE],
  [BASE, "include 'absent.conf'", 'absent.conf'],
  [AUTO, "jit = 'hunter2'", AUTO],
  [AUTO, "shared_preload_libraries = 'pg_stat_statement'", AUTO],
  [AUTO, `shared_preload_libraries = '"pg_stat_statements, auto_explain"'`, AUTO],
  [BASE, "shared_preload_libraries = ''"],
  [AUTO, `shared_preload_libraries = '""'`, AUTO],
  [BASE, "ssl_cert_file = 'absent.crt'"],
  [AUTO, 'ssl = on', AUTO],
  [BASE, WITH_TLS],
  [BASE, `${WITH_TLS}\nssl_dh_params_file = 'absent.pem'`, BASE],
  [BASE, `${WITH_TLS}\nssl_key_file = 'absent.key'`, BASE],
  [BASE, `${WITH_TLS}\nssl_ca_file = 'absent.crt'`, BASE],
  [BASE, `${WITH_TLS}\nssl_crl_file = 'absent.crl'`, BASE],
];

async function serverWithBaseFile(version: number) {
  const server = await LoneServer.start(version, undefined, { archive_mode: 'off' });
  const pathOf = (name: string) => `${server.dataDir}/${name}`;
  renameSync(pathOf('postgresql.conf'), pathOf(BASE));
  writeFileSync(pathOf('postgresql.conf'), `include '${BASE}'\n`);
  const member: LocalMember = { ...server.restoreHost().member, configPaths: [] };
  return { server, member, pathOf, mistakes: () => serverFileMistakes(member, deadlineIn(realClock, 30_000)) };
}

describeVersions(SUPPORTED_VERSIONS, 'the files of PostgreSQL %i', (version) => {
  test('a file is named exactly if it stops the next start', async () => {
    const { server, member, pathOf, mistakes } = await serverWithBaseFile(version);
    const certificates = makeCertificates();
    onTestFinished(() => certificates.remove());
    await runChecked(['install', '-opostgres', '-m600', certificates.serverCert, pathOf('own.crt')]);
    await runChecked(['install', '-opostgres', '-m600', certificates.serverKey, pathOf('own.key')]);
    for (const [name, line, blamed] of EDITS) {
      const original = readFileSync(pathOf(name), 'utf8');
      writeFileSync(pathOf(name), `${original}${line}\n`);
      await server.sql('select pg_reload_conf()');
      const found = await mistakes();
      await server.run('pg_ctl', 'stop', '-mi', '-D', server.dataDir);
      const starts = await server.pgCtl('start').then(Boolean, () => false);
      expect({ line, starts, files: [...new Set(found.map(({ file }) => file))] }).toEqual({
        line,
        starts: blamed === undefined,
        files: blamed === undefined ? [] : [pathOf(blamed)],
      });
      expect(JSON.stringify(found)).not.toContain('hunter2');
      writeFileSync(pathOf(name), original);
      if (!starts) await server.pgCtl('start');
    }
    expect(await logLanguage(member)).toBeUndefined();
  }, 240_000);
});

test('a TLS key is named exactly if its owner or mode stops the next start', async () => {
  const { server, pathOf, mistakes } = await serverWithBaseFile(15);
  const certificates = makeCertificates();
  onTestFinished(() => certificates.remove());
  await runChecked(['install', '-opostgres', '-m600', certificates.serverCert, pathOf('own.crt')]);
  const original = readFileSync(pathOf(BASE), 'utf8');
  for (const key of ['postgres 600', 'postgres 640', 'root 640', 'root 644', 'root 600', 'nobody 640']) {
    const [owner, mode] = key.split(' ');
    await runChecked(['install', `-o${owner}`, '-gpostgres', `-m${mode}`, certificates.serverKey, pathOf('own.key')]);
    writeFileSync(pathOf(BASE), `${original}${WITH_TLS}\n`);
    const files = (await mistakes()).map(({ file }) => file);
    await server.run('pg_ctl', 'stop', '-mi', '-D', server.dataDir);
    const starts = await server.pgCtl('start').then(Boolean, () => false);
    expect(files, key).toEqual(starts ? [] : [pathOf('own.key')]);
    writeFileSync(pathOf(BASE), original);
    if (!starts) await server.pgCtl('start');
  }
}, 120_000);

test('a mistake is remembered while the server is down, and forgotten when it is corrected', async () => {
  const { server, member, pathOf } = await serverWithBaseFile(15);
  const original = readFileSync(pathOf(BASE), 'utf8');
  const hasCount = (count: number) =>
    until(`${count} mistakes`, async () => (await brokenFiles(member, realClock, false))?.length === count);
  await hasCount(0);
  writeFileSync(pathOf(BASE), `${original}work_mem = 1G\n`);
  await hasCount(1);
  await server.pgCtl('stop');
  expect(await brokenFiles(member, realClock, true)).toEqual([
    { program: 'postgres', file: pathOf(BASE), problem: 'invalid value for parameter "work_mem"' },
  ]);
  writeFileSync(pathOf(BASE), original);
  await server.pgCtl('start');
  await hasCount(0);
});

test('what the agent repairs before a start is no mistake', async () => {
  const { pathOf, mistakes } = await serverWithBaseFile(15);
  writeFileSync(pathOf('postgresql.conf'), `include '${BASE}'\nwork_mem = 1G\n`);
  expect(await mistakes()).toEqual([]);
  rmSync(pathOf(BASE));
  expect(await mistakes()).toEqual([]);
});

test('a missing certificate is named itself if the agent has written its setting', async () => {
  const { pathOf, mistakes } = await serverWithBaseFile(15);
  writeFileSync(pathOf('postgresql.conf'), `include '${BASE}'\n${WITH_TLS}\n`);
  expect((await mistakes()).map(({ file }) => file)).toEqual([pathOf('own.crt'), pathOf('own.key')]);
});

test.each([
  ['', undefined],
  ['password: hunter2\n  a: [\n', /^line \d/],
  ['log: { level: LOUD }\n', /^line 6: log\.level/],
  ['ctl: { certfile: /absent.crt }\n', /^line 6: ctl\.certfile: there is no such file/],
])("the member's file with %j", async (added, problem) => {
  const file = `${scratchDirectory()}/member.yml`;
  const lines = [
    'scope: shop',
    'name: pg1',
    'etcd3: { hosts: 127.0.0.1:2379 }',
    'restapi: { listen: 127.0.0.1:8008, connect_address: 10.0.0.1:8008 }',
    'postgresql: { data_dir: /data, listen: 127.0.0.1:5432, connect_address: 10.0.0.1:5432, authentication: { superuser: { username: postgres }, replication: { username: replicator } } }',
  ];
  writeFileSync(file, `${lines.join('\n')}\n${added}`);
  const found = await agentFileMistakes([file]);
  expect(found).toEqual(problem === undefined ? [] : [{ file, problem: expect.stringMatching(problem) as string }]);
  expect(JSON.stringify(found)).not.toContain('hunter2');
});

test("a file on the agent's standard input is not judged", async () => {
  expect(await agentFileMistakes(['/dev/stdin'])).toEqual([]);
});
