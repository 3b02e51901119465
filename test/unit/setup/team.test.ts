// Operators with a clone each. long/setup/team has real hosts, git and the age program.
import {
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { saveChangedSecrets } from '../../../src/cli/remote/changed-secrets.ts';
import { ownVersion } from '../../../src/client/own-version.ts';
import { readSecrets } from '../../../src/setup/credentials/directory.ts';
import { writeEncrypted } from '../../../src/setup/credentials/encrypted-file.ts';
import { REPLACEMENT_FILE } from '../../../src/setup/credentials/names.ts';
import { newerOnHosts, withAppliedRevisions } from '../../../src/setup/credentials/revisions.ts';
import { loadSecrets, storeSecrets } from '../../../src/setup/credentials/store.ts';
import { checkOwnVersion } from '../../../src/setup/observe/versions.ts';
import { passwordPath, PATHS } from '../../../src/setup/render/layout.ts';
import { runCtl } from '../ctl/run-ctl.ts';
import { decode, planFor, refusalOf, running, withFacts } from './fixtures.ts';

const ENCRYPTED = 'shop.secrets.age';
let root = '';

async function operator(name: string) {
  const secret = await generateX25519Identity();
  const path = (file: string) => join(root, name, file);
  return {
    name,
    secret,
    key: await identityToRecipient(secret),
    path,
    read: (file: string) => readFileSync(path(file), 'utf8'),
    write(file: string, text: string) {
      mkdirSync(dirname(path(file)), { recursive: true });
      writeFileSync(path(file), text);
    },
    pull(from: { path: typeof path }) {
      mkdirSync(path(''), { recursive: true });
      for (const file of ['cluster.yml', ENCRYPTED]) copyFileSync(from.path(file), path(file));
    },
    load() {
      vi.stubEnv('KORNAK_AGE_KEY', secret);
      return loadSecrets(path('shop.secrets'), SPEC);
    },
    /** Returns all output. */
    async setup(words = 'sync-secrets --force', key = secret): Promise<string> {
      vi.stubEnv('KORNAK_AGE_KEY', key);
      const { terminal } = (await runCtl(['setup', ...words.split(' '), path('cluster.yml')], { answers: ['n'] }))
        .session;
      return [terminal.text, ...terminal.talkLines].join('\n');
    },
  };
}

function fileFor(...team: readonly { name: string; key: string }[]): string {
  return `cluster: shop\nnodes: {n1: 10.0.0.1}\nsecrets: {recipients: {${team.map(({ name, key }) => `${name}: ${key}`).join(', ')}}}\n`;
}

const one = await operator('one');
const two = await operator('two');
const ci = await operator('ci');
const SPEC: ReturnType<typeof decode> = decode(fileFor(one, two));

beforeEach(async () => {
  root = mkdtempSync(join(tmpdir(), 'kornak-team-'));
  vi.stubEnv('KORNAK_AGE_KEY_FILE', join(root, 'key.txt'));
  one.write('cluster.yml', fileFor(one, two));
  one.write('shop.secrets/token', 'first');
  await one.setup();
  two.pull(one);
});
afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(root, { recursive: true });
});

test('a fresh clone reads the secrets without writing them, and syncing leaves git clean', async () => {
  expect((await two.load()).get('token')).toBe('first');
  await two.setup('sync-secrets --dry-run');
  expect(readdirSync(two.path('')).toSorted()).toEqual(['cluster.yml', ENCRYPTED]);
  await two.setup();
  expect([two.read(ENCRYPTED), two.read('shop.secrets/.gitignore')]).toEqual([one.read(ENCRYPTED), '*\n']);
  expect(statSync(two.path('shop.secrets/token')).mode & 0o777).toBe(0o600);
});

test("a key file with comments works, and so do git's Windows line endings", async () => {
  writeFileSync(join(root, 'key.txt'), `# public key: ${ci.key}\r\n${ci.secret}\r\n${two.secret}\r\n`);
  two.write(ENCRYPTED, two.read(ENCRYPTED).replaceAll('\n', '\r\n'));
  expect(await two.setup('sync-secrets', '')).toContain('gets: token');
});

test('an older encrypted file undoes no change, but an old value can be put back', async () => {
  one.write('shop.secrets/token', 'second');
  await one.setup();
  one.pull(two);
  await one.setup();
  two.pull(one);
  await two.setup();
  expect(two.read('shop.secrets/token')).toBe('second');
  two.write('shop.secrets/token', 'first');
  await two.setup();
  one.pull(two);
  await one.setup();
  expect([one.read('shop.secrets/token'), one.read('shop.secrets/replaced/token')]).toEqual(['first', 'second']);
});

test('changes to different secrets merge, and those to the same one wait for the operator', async () => {
  await two.setup();
  for (const each of [one, two]) {
    for (const name of ['token', each.name]) each.write(`shop.secrets/${name}`, each.name);
    await each.setup();
  }
  const { hosts } = running(SPEC, SPEC, withAppliedRevisions(await one.load()));
  one.pull(two);
  expect(await one.setup()).toMatch(/KN2765.*: token$/m);
  expect(one.read('shop.secrets/token')).toBe('one');
  rmSync(one.path('shop.secrets/token'));
  await one.setup();
  two.pull(one);
  expect(Object.fromEntries(await two.load())).toMatchObject({ token: 'two', one: 'one', two: 'two' });
  expect(newerOnHosts(await two.load(), hosts)).toEqual([]);
});

test("a private age key is not shared, and the CA's key cannot be removed", async () => {
  one.write('shop.secrets/mine', one.secret);
  one.write('shop.secrets/ca.key', 'x');
  expect(await one.setup()).toMatch(/gets: ca.key$/m);
  expect(await one.setup('sync-secrets --force --remove ca.key')).toContain('KN2755');
});

test('a deleted file comes back, and a removed one goes from every clone', async () => {
  one.write('shop.secrets/other', 'x');
  rmSync(one.path('shop.secrets/token'));
  for (const each of [one, two]) await each.setup();
  expect(one.read('shop.secrets/token')).toBe('first');
  await one.setup('sync-secrets --remove token --force');
  two.pull(one);
  await two.setup();
  for (const each of [one, two]) {
    const files = await readSecrets(each.path('shop.secrets'));
    expect([files.get('token'), files.get('replaced/token')]).toEqual([undefined, 'first']);
  }
});

test("secrets are older than the hosts' until they are pulled, and then the plan is empty", async () => {
  const applied = withAppliedRevisions(new Map(await two.load()).set('users/new.password', 'x'));
  await storeSecrets(two.path('shop.secrets'), SPEC, applied);
  await storeSecrets(two.path('shop.secrets'), SPEC, new Map([['hosts.json', '{}']]));
  const cluster = running(SPEC, SPEC, applied);
  expect(newerOnHosts(await one.load(), cluster.hosts)).toEqual(['users/new.password']);
  one.pull(two);
  expect(newerOnHosts(await one.load(), cluster.hosts)).toEqual([]);
  expect(planFor(SPEC, cluster, withAppliedRevisions(await one.load())).stages).toEqual([]);
});

test('a plan does not overwrite what was pulled during its prompt', async () => {
  one.write('shop.secrets/token', 'second');
  await one.setup();
  const loaded = await two.load();
  two.pull(one);
  await expect(storeSecrets(two.path('shop.secrets'), SPEC, loaded)).rejects.toMatchObject({
    problem: { code: 'KN2767' },
  });
});

test('a removed recipient is locked out, and an old branch does not let them back in unasked', async () => {
  ci.pull(one);
  one.write('cluster.yml', fileFor(one));
  expect(await one.setup('sync-secrets')).toMatch(/Removed recipients: two.*setup replace-secrets/);
  two.write(ENCRYPTED, one.read(ENCRYPTED));
  expect(await two.setup()).toContain('KN2762');
  one.pull(ci);
  expect(await one.setup(`render --out ${one.path('out')}`)).toContain('KN2756');
  expect(await one.setup('sync-secrets')).toMatch(/New recipients.*: two/);
  expect(one.read(ENCRYPTED)).toBe(ci.read(ENCRYPTED));
});

const mistyped = (text: string, at: number) =>
  `${text.slice(0, at)}${text[at] === '7' ? '8' : '7'}${text.slice(at + 1)}`;
const damage = (edit: (text: string) => string) => () => one.write(ENCRYPTED, edit(one.read(ENCRYPTED)));
const recipient = (key: string) => () => one.write('cluster.yml', fileFor(one, { name: 'two', key }));
const holding = (name: string, file: string) => () =>
  writeEncrypted(one.path(ENCRYPTED), { ...SPEC, name }, new Map([[file, 'x']]));

test.each<{ what: string; code: string; key?: string; cause?: () => unknown }>([
  { what: 'no key', code: 'KN2760', key: '' },
  { what: 'a mistyped key', code: 'KN2760', key: mistyped(one.secret, 30) },
  { what: 'a key as the path', code: 'KN2760', key: '', cause: () => vi.stubEnv('KORNAK_AGE_KEY_FILE', one.secret) },
  { what: 'a key that is not listed', code: 'KN2761', key: ci.secret },
  { what: 'a mistyped recipient', code: 'KN2763', cause: recipient(mistyped(two.key, 30)) },
  { what: 'a private key as a recipient', code: 'KN0801', cause: recipient(two.secret) },
  { what: 'an empty file', code: 'KN2764', cause: damage(() => '') },
  { what: 'a truncated file', code: 'KN2764', cause: damage((text) => text.slice(0, -100)) },
  { what: 'a changed byte', code: 'KN2764', cause: damage((text) => mistyped(text, 700)) },
  { what: 'a merge conflict', code: 'KN2764', cause: damage((text) => `<<<<<<< HEAD\n${text}`) },
  { what: "another cluster's file", code: 'KN2764', cause: holding('other', 'token') },
  { what: 'a name outside the directory', code: 'KN2764', cause: holding('shop', '../cluster.yml') },
])('$what is refused with $code, and nothing is overwritten', async ({ code, key, cause }) => {
  await cause?.();
  one.write('shop.secrets/token', 'edited');
  const before = await readSecrets(root);
  const output = await one.setup(`render --out ${one.path('out')}`, key);
  expect(output).toContain(code);
  expect(output).not.toMatch(/AGE-SECRET-KEY/i);
  expect(await readSecrets(root)).toEqual(before);
});

test.each([
  ['99.0.0', {}, 'KN0896'],
  ['99.0.0', { dryRun: true }, undefined],
  ['99.0.0', { allowOlderKornakctl: true }, undefined],
  [`${ownVersion()}-2`, {}, undefined],
  ['0.6.0', {}, undefined],
])('writing to a host with Kornak %s and %o gives %s', (version, flags, code) => {
  const { hosts } = withFacts(running(SPEC), 'n1', { packages: new Map([['kornak', version]]) });
  expect(refusalOf(() => checkOwnVersion(hosts, flags))?.code).toBe(code);
});

const REHEARSAL = '{"version":1,"isRehearsal":true,"hasSavedSettings":true,"isRestored":true}';

/** Follows a command that has set the password "new" on a node. Returns its note, and the secrets that a colleague then pulls. */
async function afterCommand({
  name = 'user password',
  team = [one, two],
  options = [],
  files = {},
  more = [],
  inputs = [['f', 'new\r\n']],
}) {
  for (const file of ['ca.crt', 'superuser.password', 'users/app.password', ...more])
    one.write(`shop.secrets/${file}`, 'old\n');
  await one.setup();
  const onNode = new Map(
    Object.entries({ [passwordPath('superuser')]: 'new', ...files }).map(([path, content]) => [path, { content }]),
  );
  const note = await saveChangedSecrets({
    request: { name, options, file: one.path('cluster.yml'), command: { args: ['app'] } },
    job: { inputs: new Map(inputs) },
    spec: { ...decode(fileFor(...team)), users: [{ name: 'app' }] },
    readNode: async () => ({
      name: 'n1',
      facts: { dataDirs: [], manifest: { fixed: {}, files: [...onNode.keys()] }, files: onNode },
    }),
  });
  two.pull(one);
  return { note, shared: await two.load() };
}

test.each([
  ['user password', 'users/app.password'],
  ['secrets rotate', 'superuser.password'],
])('%s shares %s, and keeps the old value', async (name, file) => {
  const { note, shared } = await afterCommand({ name });
  expect(note).toContain('Commit and push');
  expect([shared.get(file), one.read(`shop.secrets/replaced/${file}`)]).toEqual(['new\n', 'old\n']);
});

test.each([
  ['on a rehearsal', { files: { [PATHS.rebuild]: REHEARSAL } }, /a rehearsal may share/],
  ['in another cluster', { options: [{ flag: '--cluster', value: 'other' }] }, /^$/],
  ['with an unconfirmed recipient', { team: [one, two, ci] }, /not shared yet/],
  ['during a replacement', { more: [REPLACEMENT_FILE] }, /replace-secrets .*cluster.yml --finish/],
  ['at a prompt', { inputs: [] }, /only a password from a file/],
  [
    'on a skipped node',
    { name: 'secrets rotate', options: [{ flag: '--skip', value: 'n1' }] },
    /keeps the old passwords/,
  ],
])('a password that is changed %s is not saved', async (_, command, expected) => {
  const { note = '', shared } = await afterCommand(command);
  expect(note).toMatch(expected);
  expect([...shared.values(), ...(await one.load()).values()]).not.toContain('new\n');
});
