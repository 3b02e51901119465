// The stored formats that release 0.6.0 added. The long tier has its imports, installed hosts, windows and local proxy.
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { awaitDataVolume } from '../../../src/agent/data-volume.ts';
import type { LocalConfig } from '../../../src/config/local-config.ts';
import { decodeFailover } from '../../../src/core/layout/failover-key.ts';
import { decodeMember, encodeMember } from '../../../src/core/layout/member-key.ts';
import { decodeSlotRecord } from '../../../src/core/layout/slots-key.ts';
import { CHECKSUM_RECORD } from '../../../src/features/checksums/record.ts';
import { readCollationRecord } from '../../../src/postgres/jobs/collations/collation-record.ts';
import { reconcileSecrets } from '../../../src/setup/credentials/history.ts';
import { secretsReplacementIn } from '../../../src/setup/credentials/secrets-replacement.ts';
import { specOf } from '../setup/fixtures.ts';
import { released } from './released.ts';

interface Stored extends Record<'slots' | 'member' | 'failover' | 'checksums', string> {
  readonly files: Record<`${'collations' | 'data-volume'}.json`, string>;
  readonly secrets: Record<`secrets-${'history' | 'replacement'}.json`, string>;
}

const { files, ...stored } = released('stored', '0.6.0') as Stored;
const secrets = new Map(Object.entries(stored.secrets));
let dir: string;

beforeAll(async () => {
  dir = await mkdtemp(join(tmpdir(), 'kornak-compat-'));
  for (const [name, text] of Object.entries(files)) await writeFile(join(dir, name), text.replaceAll('/srv/test', dir));
});
afterAll(() => rm(dir, { recursive: true }));

test("a member's collation libraries, its need for a rebuild and its suspicion", () => {
  const { value } = decodeMember(stored.member);
  expect(value.kornak).toMatchObject({ sortLibraries: { c: '2.41' }, concerns: [{ kind: 'reindex' }], suspects: 7 });
  expect(JSON.parse(encodeMember(value))).toMatchObject(JSON.parse(stored.member));
});

test('a switchover to an asynchronous replica', () => {
  expect(decodeFailover(stored.failover).value).toMatchObject({ leader: 'a', candidate: 'b', allowsAsync: true });
});

test('a stalled slot whose consumer is connected', () => {
  expect(decodeSlotRecord(stored.slots).value?.slots).toMatchObject([{ idleAt: undefined, stalledAt: 900n }]);
});

test('an unfinished checksum pass that has found damage', () => {
  expect(CHECKSUM_RECORD.parse(JSON.parse(stored.checksums))).toMatchObject(JSON.parse(stored.checksums));
});

test('a primary that is closed for a new collation library', () => {
  expect(readCollationRecord({ stateDir: dir })).toMatchObject(JSON.parse(files['collations.json']));
});

test('the agent waits for the recorded data volume', async () => {
  const log = vi.fn();
  const config = { postgresql: { dataDir: join(dir, 'data') }, kornak: { stateDir: dir } };
  const waiting = awaitDataVolume(config as LocalConfig, { log });
  await expect.poll(() => log.mock.lastCall?.[2], { timeout: 10_000 }).toMatchObject({ code: 'KN1117' });
  await rm(join(dir, 'data-volume.json'));
  await waiting;
});

test('an unfinished replacement of the secrets', () => {
  expect(secretsReplacementIn(secrets, dir)).toMatchObject(JSON.parse(stored.secrets['secrets-replacement.json']));
});

test("the secrets' history tells an applied password from an edited one", () => {
  const spec = specOf([1], 'dashboard: {users: {admin: {role: operator, password: {secret: admin.hash}}}}');
  const warningsFor = (own: typeof secrets) =>
    reconcileSecrets(own, { spec, previous: spec, dir, stored: own, hosts: [], catalog: undefined }).warnings;
  expect(warningsFor(secrets)).toEqual([]);
  expect(warningsFor(new Map(secrets).set('admin.password', 'edited\n'))).toHaveLength(1);
});
