import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { passwordHashFrom } from '../../../src/config/values/password-hash.ts';
import { isPassword } from '../../../src/features/dashboard/server/passwords.ts';
import { withExampleSecrets } from '../../../src/setup/cluster-file/feature-sections.ts';
import { initNew } from '../../../src/setup/init-command.ts';
import type { InitFlags } from '../../../src/setup/commands.ts';
import { connectionLines, dashboardLines } from '../../../src/setup/reconcile/connection-lines.ts';
import { endpointsOf } from '../../../src/setup/render/endpoints-file.ts';
import { alertSettings } from '../../support/alert-builders.ts';
import { README_ANSWERS, readmeBlocks } from '../../support/readme.ts';
import { FakeTerminal } from '../ctl/a-session.ts';
import { decode } from './fixtures.ts';

const SHOP = { name: 'shop', node: ['10.0.0.11', '10.0.0.12', 'pg3=10.0.0.13'] };
const PLACED = {
  ...SHOP,
  sshUser: 'admin',
  localProxy: true,
  clients: ['10.1.0.0/16'],
  firewall: false,
  maintenanceWindow: 'off',
  moveIn: 'none',
};
const GCS_KEY = '{\n"private_key": "k", "client_email": "e"\n}';
let dir: string;

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'kornak-init-'));
  // A stored hash saves the time of computing one.
  mkdirSync(join(dir, 'shop.secrets'), { mode: 0o700 });
  writeFileSync(join(dir, 'shop.secrets/dashboard-admin.hash'), 'stored', { mode: 0o600 });
  return () => rmSync(dir, { recursive: true });
});

const removeSecrets = (): void => rmSync(join(dir, 'shop.secrets'), { recursive: true });
const secret = (name: string): string => readFileSync(join(dir, 'shop.secrets', name), 'utf8').trim();

async function init(flags: InitFlags, answers?: readonly string[], name = 'cluster.yml') {
  const terminal = new FakeTerminal(answers);
  terminal.files = { 'key.json': GCS_KEY };
  await initNew({ path: join(dir, name), flags, isInteractive: answers !== undefined }, terminal);
  const text = readFileSync(join(dir, name), 'utf8');
  return { terminal, text, spec: decode(text) };
}

test("answers and flags both give the README's file", async () => {
  const { spec, text } = await init({}, README_ANSWERS);
  expect(spec).toEqual(decode(readmeBlocks('yaml').join('')));
  const node = [11, 12, 13].map((n) => `admin@203.0.113.${n}/10.0.0.${n}`);
  const flags = { ...SHOP, node, maintenanceWindow: 'Wednesday 05:00', backup: '/mnt/backups', alert: 'slack' };
  expect((await init(flags, undefined, 'flags.yml')).text).toBe(text);
  expect(decode(text.replaceAll(/^#(?=\w| {2})/gm, '')).databases).toEqual(['shop']);
});

test('a line can be appended to the file, and its schema is on this machine', async () => {
  const { text } = await init(SHOP);
  expect(decode(`${text}pause_tolerance: 5s\n`).pauseToleranceMs).toBe(5_000);
  expect(statSync(new URL(/\$schema=(\S+)/.exec(text)[1])).isFile()).toBe(true);
});

const IMPORTING = { ...PLACED, backup: 'none', alert: 'none', moveIn: undefined };

test.each([
  [['yes', '', 'PostgreSQL 17.4-R1', '', 'plpgsql, pg_trgm, aws_s3', 'postgres', 'store', ''], 17, 'store'],
  [['y', 'postgres://a:hidden@127.0.0.1:1/b', 'new', 'POSTGRES_18', '', 'pg_trgm', ''], 18, 'b'],
  [['14', 'UTF8', '', 'pg_trgm', '13', '', '', ''], 16, 'app'],
])('a database to import that init cannot reach: %j', async (answers, version, name) => {
  const { spec, text, terminal } = await init(IMPORTING, answers);
  expect(spec).toMatchObject({ postgres: { version }, locales: [{ database: name, locale: 'en_US.UTF-8' }] });
  expect(spec.extensions.filter(({ database }) => database === name)).toMatchObject([{ name: 'pg_trgm' }]);
  expect(spec.apt.postgresql).toBeDefined();
  expect(terminal.text).toContain(`import --from URL --database ${name}"`);
  expect(text + terminal.text).not.toContain('hidden');
});

test("an import can use the machines' own version, unless that is older", async () => {
  const { spec, terminal } = await init(IMPORTING, ['16', '', '', '', 'no', '15', 'no', '17']);
  expect([spec.postgres.version, spec.apt.postgresql]).toEqual([17, undefined]);
  expect(terminal.talkLines).toEqual([expect.stringContaining('needs PostgreSQL 16 or later')]);
});

test.each(['pagerduty', 'slack', 'webhook', 'telegram,chat_id=1', 'smtp,host=m,from=a@example.com,to=b@example.com'])(
  'the channel %s takes the warning about a lost machine',
  async (alert) => {
    const { spec } = await init({ ...SHOP, alert });
    const [channel] = alertSettings(withExampleSecrets(spec.alerts ?? {})).channels;
    expect(['info', 'warning']).toContain(channel?.minSeverity);
  },
);

test('init says that a single machine cannot report its own loss', async () => {
  expect((await init({ ...SHOP, node: ['10.0.0.11'], alert: 'slack' })).terminal.text).toContain('heartbeat_url');
});

test('the pause tolerance is explained unless a flag sets it', async () => {
  expect((await init(SHOP)).terminal.text).toContain('pause_tolerance');
  expect((await init({ ...SHOP, pauseTolerance: '5s' }, undefined, 'other.yml')).spec.pauseToleranceMs).toBe(5_000);
});

test('secrets are generated privately, and never replaced', async () => {
  removeSecrets();
  const { terminal } = await init({}, README_ANSWERS);
  const all = () => ['backup-passphrase', 'dashboard-admin.password', 'dashboard-admin.hash', 'slack-url'].map(secret);
  const before = all();
  const hash = passwordHashFrom(secret('dashboard-admin.hash'));
  expect(hash && (await isPassword(secret('dashboard-admin.password'), hash))).toBe(true);
  expect(statSync(join(dir, 'shop.secrets/backup-passphrase')).mode & 0o777).toBe(0o600);
  expect(before.filter((value) => terminal.text.includes(value))).toEqual([]);
  await init(
    {},
    README_ANSWERS.filter((answer) => !answer.endsWith('/hidden')),
    'again.yml',
  );
  expect(all()).toEqual(before);
});

test('a wrong answer is explained, and asked for again', async () => {
  const answers = [
    ['my shop', 'shop'],
    ['10.0.0.256', '10.0.0.1, 10.0.0.2', '10.0.0.3', ''],
    ['1', '10.0.0.1', '2', 'https://lb.example.com/'],
    ['10.1.0.7/24', '10.1.0.7; 10.2.0.0/16'],
    ['office', '', '["198.51.100.7", "10.9.0.0/16"]', '80, 443'],
    ['', 'None'],
    ['slack', 'example.com/hidden', ''],
    ['yes', 'Wed 5:00 pm', 'wed 5:00', 'Europe/Berlin'],
    ['', 'no'],
  ];
  const { spec, terminal } = await init({}, answers.flat());
  expect(terminal.talkLines).toHaveLength(9);
  expect(spec.firewall).toMatchObject({ admins: ['198.51.100.7/32', '10.9.0.0/16'], publicPorts: [80, 443] });
  expect(terminal.talkLines.join()).not.toContain('hidden');
  expect(spec).toMatchObject({ clients: ['10.1.0.7/32', '10.2.0.0/16'], proxy: { loadBalancer: 'lb.example.com' } });
  expect(spec.hosts.at(-1)).toMatchObject({ address: '10.0.0.3', roles: ['etcd'] });
  expect(terminal.text).toMatch(/missing.*slack-url/);
});

test('by default the firewall is on, and there is no maintenance window', async () => {
  const { spec, text } = await init(SHOP);
  expect(spec.firewall).toMatchObject({ admins: [], publicPorts: [] });
  expect(text).not.toMatch(/^updates:/m);
  expect((await init(PLACED, undefined, 'open.yml')).spec.firewall).toBeUndefined();
});

test.each([
  [['root@10.0.0.1'], undefined, { user: 'root' }],
  [['10.0.0.1/24', 'root'], undefined, { user: 'root' }],
  [['ssh://root@db.example.com:2222', '10.0.0.1/16'], 'db.example.com', { user: 'root', port: 2222 }],
  [
    ['ssh -i "~/my key.pem" -p 22 admin@203.0.113.1', '10.0.0.1'],
    '203.0.113.1',
    { identityFile: '~/my key.pem', port: 22 },
  ],
  [['db=root@[2001:db8::1]:2222/10.0.0.1'], '2001:db8::1', { port: 2222 }],
  [['2001:db8::1', '10.0.0.1', ''], '2001:db8::1', { user: undefined, port: undefined }],
])('the machine %j', async (answers, sshHost, ssh) => {
  const { spec } = await init({ name: 'shop', backup: 'none', alert: 'none' }, [...answers, '', '', 'off', '', 'no']);
  expect(spec).toMatchObject({ hosts: [{ address: '10.0.0.1', sshHost }], ssh, firewall: undefined });
});

test('a public address for the cluster itself gets a note', async () => {
  expect((await init({ ...PLACED, node: ['admin@203.0.113.1'] })).terminal.text).toContain('203.0.113.1/PRIVATE_IP');
  expect((await init(PLACED, undefined, 'private.yml')).terminal.text).not.toContain('PRIVATE_IP');
});

const AMAZON = { bucket: 'shop', prefix: 'pg', endpoint: 's3.eu-west-1.amazonaws.com', region: 'eu-west-1' };

test.each([
  [['s3://shop/pg/', AMAZON.endpoint], { s3: AMAZON }],
  [['s3', '"s3://shop/pg"', AMAZON.endpoint], { s3: AMAZON }],
  [['s3,bucket=arn:aws:s3:::shop/pg/*', AMAZON.endpoint], { s3: AMAZON }],
  [['s3', 'shop/pg', `https://shop.${AMAZON.endpoint}`], { s3: AMAZON }],
  [[`https://shop.${AMAZON.endpoint}/pg`], { s3: AMAZON }],
  [[`https://${AMAZON.endpoint}/shop/pg`], { s3: AMAZON }],
  [
    ['https://shop.fra1.digitaloceanspaces.com'],
    { s3: { bucket: 'shop', endpoint: 'fra1.digitaloceanspaces.com', region: 'fra1' } },
  ],
  [
    ['s3', 'shop', 'https://minio.example.com:9000/shop', 'r'],
    { s3: { bucket: 'shop', endpoint: 'minio.example.com:9000' } },
  ],
  [['gs://shop/pg'], { gcs: { bucket: 'shop', prefix: 'pg' } }],
  [
    ['azure', 'https://acme.blob.core.windows.net/shop/pg'],
    { azure: { account: 'acme', container: 'shop', prefix: 'pg' } },
  ],
  [['sftp://u@vault:23/srv/pg'], { sftp: { user: 'u', host: 'vault', port: '23', path: '/srv/pg' } }],
  [['sftp', 'u@vault:/srv/pg'], { sftp: { user: 'u', host: 'vault', path: '/srv/pg' } }],
])('the pasted repository %j', async (answers, repository) => {
  const { spec, terminal } = await init({ ...PLACED, alert: 'none' }, [...answers, '', '', '', '']);
  expect(spec.backup).toMatchObject({ repository });
  expect(terminal.text).toContain('Using ');
});

const R2 = `${'0a'.repeat(16)}.r2.cloudflarestorage.com`;

test.each([
  ['shop.s3.eu-west-1.amazonaws.com', 's3.eu-west-1.amazonaws.com', 'eu-west-1'],
  [`https://${R2}/shop`, R2, 'auto'],
  [`https://shop.${R2.replace('.', '.eu.')}`, R2.replace('.', '.eu.'), 'auto'],
  ['s3.us-west-004.backblazeb2.com,bucket=shop', 's3.us-west-004.backblazeb2.com', 'us-west-004'],
  ['shop.fsn1.your-objectstorage.com', 'fsn1.your-objectstorage.com', 'fsn1'],
  ['https://shop.s3.fr-par.scw.cloud', 's3.fr-par.scw.cloud', 'fr-par'],
  ['s3://shop,endpoint=https://s3.nl-ams.scw.cloud/', 'https://s3.nl-ams.scw.cloud/', 'nl-ams'],
  ['https://shop.s3.gra.io.cloud.ovh.net/', 's3.gra.io.cloud.ovh.net', 'gra'],
  ['s3://shop,endpoint=shop.s3.us-east-va.io.cloud.ovh.us', 's3.us-east-va.io.cloud.ovh.us', 'us-east-va'],
  ['shop.storage.yandexcloud.net', 'storage.yandexcloud.net', 'ru-central1'],
  ['https://storage.yandexcloud.kz/shop', 'storage.yandexcloud.kz', 'kz1'],
  ['https://s3.cn-north-1.amazonaws.com.cn/shop', 's3.cn-north-1.amazonaws.com.cn', 'cn-north-1'],
  ['https://s3.eu-central-1.example.com/shop', 's3.eu-central-1.example.com', 'eu-central-1'],
  ['10.0.0.5:9000/shop,region=us-east-1', '10.0.0.5:9000', 'us-east-1'],
])("a provider's address %s needs no further answer", async (backup, endpoint, region) => {
  const { spec, terminal } = await init({ ...SHOP, backup });
  expect(spec.backup).toMatchObject({ repository: { s3: { bucket: 'shop', endpoint, region } } });
  expect(terminal.text.includes('lifecycle rule')).toBe(endpoint.includes('backblaze'));
});

test.each([
  [`https://${R2}/shop`, 'admin', '', true],
  [`https://${R2}/shop`, 'admin', 'no', false],
  [`https://shop.${AMAZON.endpoint}`, 'ubuntu', 'yes', true],
  [`https://shop.${AMAZON.endpoint}`, 'admin', '', true],
])('for %s and the account %s, apt.postgresql.org with the answer "%s"', async (backup, sshUser, answer, isAdded) => {
  const { spec, terminal } = await init({ ...PLACED, sshUser, backup, alert: 'none' }, ['', '', '', answer]);
  expect(spec.apt.postgresql !== undefined).toBe(isAdded);
  expect(terminal.text).toContain('On Ubuntu 26.04, pgBackRest 2.58.0');
});

test("without a terminal, PgBouncer's fault gets only advice", async () => {
  const { spec, terminal } = await init({ ...PLACED, backup: '/mnt/backups', alert: 'none' });
  expect(spec.apt.postgresql).toBeUndefined();
  expect(terminal.text).toMatch(/On Debian 12, PgBouncer 1.18.0 .*enable "apt.postgresql"/s);
});

test.each([
  [{ localProxy: true }, 'connect --local-proxy --driver'],
  [{ virtualIp: '10.0.0.100' }, 'connect --driver'],
  [{ loadBalancer: 'lb.example.com' }, 'connect --driver'],
])('after %j, apply suggests "%s", and a dashboard that the firewall allows', async (flags, command) => {
  const { spec } = await init({ ...SHOP, ...flags });
  expect(connectionLines(endpointsOf({ spec }), dir).join()).toContain(command);
  expect(dashboardLines(spec, dir, new Map(), 'kornakctl').join()).toContain('"kornakctl dashboard"');
});

test('a terminal asks only for what the flags leave open', async () => {
  const flags = { ...PLACED, backup: 'gcs,bucket=b', alert: 'smtp,host=mail,to=a@example.com,b@example.com' };
  const { spec } = await init(flags, ['key.json', '', 'db@example.com', 'db', 'pass word', 'no']);
  expect(secret('gcs-key')).toBe(GCS_KEY);
  expect(secret('smtp-password')).toBe('pass word');
  expect(spec.alerts).toMatchObject({ channels: [{ smtp: { to: 'a@example.com,b@example.com', username: 'db' } }] });
});

test.each([
  ['s3,bucket=b,endpoint=s3.example.com,region=r', 'webhook', ['s3-key', 's3-key-secret', 'webhook-url']],
  ['s3,bucket=b,endpoint=s3.example.com,region=r,key_type=auto', 'telegram,chat_id=-100', ['telegram-token']],
  ['azure,account=a,container=c', 'smtp,host=mail,from=a@example.com,to=b@example.com', ['azure-key']],
  ['sftp,host=vault,user=u,path=/srv/b', 'none', ['sftp-key']],
  ['none', 'pagerduty', ['pagerduty-routing-key']],
])('without a terminal, %s and %s name their missing secrets', async (backup, alert, names) => {
  const { terminal } = await init({ ...SHOP, backup, alert });
  expect(terminal.text.match(/(?<=shop\.secrets\/).*/g)).toEqual(names);
});

test.each([
  [{ node: ['a=10.0.0.1', 'a=10.0.0.2', '10.0.0.3'] }, 'same name'],
  [{ node: ['10.0.0.1', '10.0.0.2'] }, '--etcd-host'],
  [{ node: ['203.0.113.1'] }, '--clients'],
  [{ node: ['root@db.example.com'] }, 'db.example.com/10.0.0.11'],
  [{ node: ['root@10.0.0.1 admin@10.0.0.2 10.0.0.3'] }, 'share one SSH user'],
  [{ node: ['root@10.0.0.1'], sshUser: 'admin' }, 'share one SSH user'],
  [{ node: ['ssh -J gate 10.0.0.1'] }, '~/.ssh/config'],
  [{ node: ['10.0.0.1:5432'] }, 'is for SSH'],
  [{ node: ['10.0.0.1', '10.0.0.2'], etcdHost: 'pg1=10.0.0.3' }, 'same name'],
  [{ sshUser: 'root@10.0.0.1' }, 'only a name'],
  [{ maintenanceWindow: 'Wed 05:00 Mars' }, 'time zone'],
  [{ backup: 's3://id:hidden/key@shop' }, 'no password'],
  [{ backup: 'https://a.blob.core.windows.net/c?sig=hidden' }, 'no password'],
  [{ backup: 'https://s3.console.aws.amazon.com/s3/buckets/shop' }, 'console'],
  [{ backup: 'https://dash.cloudflare.com/0a/r2/default/buckets/shop' }, 'console'],
  [{ backup: 'https://minio.example.com:9001/browser/shop' }, 'console'],
  [{ backup: 'https://f004.backblazeb2.com/file/shop' }, 'only downloads'],
  [{ backup: 's3,bucket=gs://shop' }, 'must be a name'],
  [{ backup: '/dev/sdb' }, 'mounts'],
  [{ backup: 's3://shop,endpoint=eu-west-1' }, 'is a region'],
  [{ loadBalancer: '10.0.0.256' }, 'DNS name'],
  [{ virtualIp: '10.0.0.0/24' }, 'is a network'],
  [{ clients: ['0.0.0.0'] }, 'prefix length'],
  [{ node: ['db.example.com/255.255.255.0'] }, 'netmask'],
  [{ node: ['ssh -i key.ppk 10.0.0.1'] }, 'PuTTY'],
  [{ moveIn: 'postgres://a:hidden@127.0.0.1:1/b' }, 'takes no password'],
  [{ moveIn: '71' }, 'version up to'],
  [{ name: '../shop' }, 'must start with a letter'],
  [{ pauseTolerance: '5min' }, 'at most 30 s'],
  [{ backup: 'backups' }, 'absolute path'],
  [{ backup: 's3,bucket=b' }, 'endpoint is required'],
  [{ backup: 'gcs,bucket=b,prefx=a' }, 'did you mean prefix'],
  [{ alert: 'slack,url=https://example.com' }, 'is a secret'],
])('%j is refused, and nothing is written', async (flags, reason) => {
  removeSecrets();
  const problem = { code: 'KN0859', message: expect.stringContaining(reason) };
  await expect(init({ ...SHOP, ...flags })).rejects.toMatchObject({ problem });
  expect(readdirSync(dir)).toEqual([]);
});
