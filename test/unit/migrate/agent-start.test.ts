import { expect, test } from 'vitest';
import { awaitPatroniStopped } from '../../../src/agent/migration-check.ts';
import { decodeFiles } from '../../../src/config/load.ts';
import { readYaml } from '../../../src/config/yaml/yaml-file.ts';
import { encodeMigration } from '../../../src/core/layout/migration-key.ts';
import type { Migration } from '../../../src/core/model/migration.ts';
import { convertFile } from '../../../src/features/migrate/member-file.ts';
import type { Store } from '../../../src/ports/store.ts';

const PATRONI_FILE = `
scope: shop
name: pg1
etcd: {host: 127.0.0.1}
restapi: {listen: "127.0.0.1:8008", connect_address: "127.0.0.1:8008"}
postgresql:
  listen: 127.0.0.1:5432
  connect_address: 127.0.0.1:5432
  data_dir: /data
  authentication: {superuser: {username: postgres}, replication: {username: replicator}}
`;
const CONVERTED = convertFile(PATRONI_FILE, 'patroni.yml', '127.0.0.1');
const RECORD = { leader: 'pg1', timeline: 1, systemId: '77', wasPaused: false, members: {} };

/** Each read of etcd finds the next phase. After the last one, there is no record. */
function startAgent(text: string, isFromPatroni: boolean, ...phases: Migration['phase'][]): Promise<void> {
  const { config, findings } = decodeFiles([readYaml(text, 'kornak.yml')], {});
  if (config === undefined) throw new Error(JSON.stringify(findings));
  const range: Store['range'] = (key) => {
    const stored = { key, createRevision: 1, modRevision: 1, leaseId: undefined };
    const keyValues = phases.splice(0, 1).map((phase) => ({ ...stored, value: encodeMigration({ ...RECORD, phase }) }));
    return Promise.resolve({ kind: 'ok', revision: 1, keyValues });
  };
  return awaitPatroniStopped({ range }, config, { log: () => undefined }, { isFromPatroni, isOver: () => false });
}

test('a converted file does not start before the migration, or with another etcd', async () => {
  await expect(startAgent(CONVERTED, true)).rejects.toMatchObject({ problem: { code: 'KN2321' } });
});

test('a waiting agent does not take the removal of the record for permission', async () => {
  await expect(startAgent(CONVERTED, false, 'pausing')).rejects.toMatchObject({ problem: { code: 'KN2321' } });
});

test.each(['moving', 'finished'] as const)('a converted file starts in the phase %s', async (phase) => {
  await expect(startAgent(CONVERTED, true, phase)).resolves.toBeUndefined();
});

test('a member that has moved starts after etcd has lost its data', async () => {
  await expect(startAgent(CONVERTED, false)).resolves.toBeUndefined();
});

test('a member of a Patroni cluster on etcd3 needs no record', async () => {
  await expect(startAgent(PATRONI_FILE.replace('etcd:', 'etcd3:'), true)).resolves.toBeUndefined();
});
