// A change that would prevent PostgreSQL from starting is detected before it is applied, and only one member tests it.
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { prepareCluster, type TestCluster, type TestMember, until } from '../../support/kornak-cluster.ts';
import { patchConfig } from '../../support/sync-cluster.ts';

let cluster: TestCluster;
let primary: TestMember;
let replica: TestMember;

beforeAll(async () => {
  cluster = await prepareCluster({
    members: ['a', 'b'],
    dcs: { postgresql: { parameters: { shared_buffers: '16MB', work_mem: '5MB' } } },
  });
  for (const member of cluster.members) await member.edit({ postgresql: { parameters: { shared_buffers: null } } });
  cluster.startAll();
  primary = await cluster.streaming();
  replica = cluster.member(primary.name === 'a' ? 'b' : 'a');
  await until('the replica says that it runs', async () => (await primary.api('/cluster')).text.includes('streaming'));
});
afterAll(() => cluster.stop());

const set = (parameters: object) => patchConfig(primary, { postgresql: { parameters } });
const conf = (member: TestMember): Promise<string> => readFile(join(member.dataDir, 'postgresql.conf'), 'utf8');

async function standing(member: TestMember): Promise<Readonly<Record<string, string>>> {
  const { kornak } = (await member.api('/patroni')).json as { kornak?: { settings?: Record<string, string> } };
  return kornak?.settings ?? {};
}

const says = (member: TestMember, what: string) =>
  until(`${member.name} says ${what}`, async () => (await standing(member))[what], 60_000);

async function calm(): Promise<void> {
  for (const member of cluster.members)
    await until(
      `${member.name} has no complaint`,
      async () => Object.keys(await standing(member)).length === 0,
      60_000,
    );
}

test.each([
  ['shared_buffers=4TB', /memory +refused +shared_buffers: 4 TB is more than/],
  ['shared_preload_libraries=nothing', /scratch start +refused +could not access file "nothing"/],
  ['session_preload_libraries=nothing', /scratch start +refused +the test server refuses connections/],
  ['ssl=on', /files +refused +ssl_cert_file: there is no file .*server\.crt/],
  ['wrok_mem=1MB', /catalogue +refused +wrok_mem: 1MB: is not a parameter of this server \(did you mean work_mem\?\)/],
  ['work_mem=4mb', /catalogue +refused +work_mem: 4mb: must be a number, optionally followed by B, kB/],
  ['log_statement=most', /catalogue +refused +log_statement: most: must be one of none, ddl, mod, all/],
  ['timezone=Atlantis', /postgres -C +refused +timezone: Atlantis: is not a valid value/],
])('edit-config does not write %s, and names what found it', async (pair, report) => {
  const before = (await primary.api('/config')).text;
  const { code, stderr } = await cluster.ctl('edit-config', '--force', '-p', pair);
  expect(stderr).toMatch(report);
  expect(stderr).toContain(`failed validation on ${replica.name}`);
  expect([code, (await primary.api('/config')).text]).toEqual([1, before]);
});

test('edit-config does not turn huge pages on if none are reserved', async ({ skip }) => {
  const counts = await Promise.all(['', '_overcommit'].map((it) => readFile(`/proc/sys/vm/nr${it}_hugepages`, 'utf8')));
  skip(
    counts.some((count) => Number(count) > 0),
    'this machine has huge pages',
  );
  const { code, stderr } = await cluster.ctl('edit-config', '--force', '-p', 'huge_pages=on');
  expect(stderr).toMatch(/huge pages +refused +huge_pages=on needs \d+ huge pages of .*, and this host has 0/);
  expect([code, (await primary.api('/config')).text.includes('huge_pages')]).toEqual([1, false]);
});

test('--dry-run shows the diff and all three means, and writes nothing', async () => {
  const { code, stdout, stderr } = await cluster.ctl('edit-config', '--dry-run', '-p', 'shared_buffers=24MB');
  expect(stdout).toMatch(/\+ +shared_buffers: 24MB[^]*nothing was changed/);
  expect(stderr).toMatch(/catalogue +passed[^]*postgres -C +passed[^]*scratch start +passed/);
  expect([code, (await primary.api('/config')).text.includes('24MB')]).toEqual([0, false]);
});

test('a bad change that is written anyway is tested only by the replica and never applied, even after an agent restart', async () => {
  await set({ shared_preload_libraries: 'nothing', work_mem: '6MB' });
  expect(await says(replica, 'refused')).toMatch(/"nothing".*\(scratch start\)/);
  expect(await says(primary, 'refused')).toBe(`${replica.name} tried it first, and refused it`);
  expect(await primary.log()).not.toContain('"nothing"');
  expect((await cluster.ctl('list')).stdout).toContain('/config refused');
  expect((await primary.api('/restart', { method: 'POST' })).status).toBe(200);
  await replica.killNode();
  replica.start();
  await until('the replica is back', () => replica.show('port'), 60_000);
  for (const member of cluster.members) expect(await member.show('work_mem')).toBe('5MB');
  await set({ shared_preload_libraries: null });
  await calm();
  for (const member of cluster.members)
    await until('the rest is used', async () => (await member.show('work_mem')) === '6MB');
});

test('an invalid value keeps its previous value, and the other changes are applied', async () => {
  await set({ shared_buffers: 'much', temp_buffers: '9MB' });
  expect(await says(primary, 'corrected')).toContain('16MB is used');
  await until('the other is used', async () => (await primary.show('temp_buffers')) === '9MB');
  expect(await conf(primary)).toContain("shared_buffers = '16MB'");
  await set({ shared_buffers: '16MB' });
  await calm();
});

test.each([
  [{ listen: '192.0.2.1:5432' }, /cannot listen on 192\.0\.2\.1:5432 .*\(addresses\)/],
  [{ pg_hba: ['host all,replication all nonsense'] }, /pg_hba.*\(scratch start\)/],
  [
    { pg_hba: ['host all,replication all 192.0.2.0/24 md5'] },
    /no line allows the agent to connect as postgres at localhost/,
  ],
  [{ parameters: { unix_socket_directories: '/etc/kornak-test.d' } }, /cannot create the directory .*\(files\)/],
  [
    { parameters_primary: { logging_collector: true, log_directory: '/proc/log' } },
    /cannot create the directory \/proc\/log \(as primary\) \(files\)/,
  ],
  [{ custom_conf: '/no/such.conf' }, /such\.conf.*\(postgres -C\)/],
])('%j in the local file is refused', async (postgresql, why) => {
  const file = await readFile(replica.file);
  const before = await conf(replica);
  await replica.edit({ postgresql });
  replica.signal('SIGHUP');
  const said = await says(replica, 'refused_local').catch(String);
  await writeFile(replica.file, file);
  const after = await conf(replica);
  replica.signal('SIGHUP');
  await calm();
  expect(said).toMatch(why);
  expect(after).toBe(before);
});
