// The backup feature of one member, with real operation records, a scripted pgBackRest, and no PostgreSQL.
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { onTestFinished } from 'vitest';
import type { ApiReply } from '../../../src/api/client.ts';
import type { OperationRequest } from '../../../src/client/record/operation.ts';
import { featureSettingsOf } from '../../../src/config/features/feature-settings.ts';
import type { JsonRecord } from '../../../src/core/basics/json-record.ts';
import { Redacted } from '../../../src/core/model/redacted.ts';
import { operationsOf } from '../../../src/core/operations/record.ts';
import { coverageOf } from '../../../src/features/repository/coverage.ts';
import type { Watcher } from '../../../src/features/backup/archive/watcher.ts';
import { type BackupContext, RepositorySetup } from '../../../src/features/backup/member/repository-setup.ts';
import type { FeatureEvent, FeatureKeys, LocalMember } from '../../../src/features/feature.ts';
import { leaderKey, member, view } from '../../support/core-builders.ts';
import { OperationsRig } from '../../support/operations-rig.ts';
import { realClock } from '../../support/real-clock.ts';
import { aBackup, aCatalog, segments } from '../../unit/backup/a-catalog.ts';

export const OLD = '20240101-000000F';
export const NEW = '20240102-000000F';

const PROGRAM = `#!/bin/sh
dir=\${0%/*}
for word; do
  [ -f "$dir/on-$word" ] && { echo "$*" >>"$dir/calls"; . "$dir/on-$word"; exit; }
done`;

export function memoryKeys(): Partial<FeatureKeys> {
  const values = new Map<string, JsonRecord | undefined>();
  const get = (key: string) => {
    const value = values.get(key);
    return value && { key, value, revision: 1 };
  };
  return {
    get,
    read: (key) => Promise.resolve(get(key)),
    write: (key, value) => Promise.resolve(values.set(key, value).has(key)),
    update: (key, change) => Promise.resolve(void values.set(key, change(values.get(key)))),
  };
}

export class ScriptedMember {
  readonly dir = mkdtempSync(`${tmpdir()}/kornak-backup-test-`);
  readonly rig = new OperationsRig();
  readonly process = this.rig.process('pg1');
  readonly events: string[] = [];
  readonly setup: RepositorySetup;
  readonly watcher: Watcher;
  isPrimary = true;
  view = view({ leader: leaderKey('pg1'), members: [member('pg1'), member('pg2')] });
  catalog = aCatalog([aBackup(OLD, 2), aBackup(NEW, 4)], segments(1, 2, 5));
  /** How pg2 answers. */
  reply = (): ApiReply => ({ kind: 'answered', status: 403, body: 'Access is denied' });

  constructor(backup: JsonRecord = {}) {
    const stopped = new AbortController();
    onTestFinished(() => {
      stopped.abort();
      rmSync(this.dir, { recursive: true, force: true, maxRetries: 3 });
    });
    mkdirSync(`${this.dir}/pg_wal/archive_status`, { recursive: true });
    writeFileSync(`${this.dir}/program`, PROGRAM, { mode: 0o755 });
    writeFileSync(`${this.dir}/calls`, '');
    this.on('version', 'echo pgBackRest 2.45');
    this.on('backup', `echo 'P00   INFO: new backup label = ${NEW}'`);
    this.on('expire', `echo 'P00   INFO: repo1: expire full backup ${OLD}'`);
    this.setup = new RepositorySetup(this.#context(backup, stopped.signal), this.#member());
    const inspection = () => {
      const coverage = coverageOf(this.catalog);
      return { catalog: this.catalog, coverage, listing: coverage };
    };
    this.watcher = {
      get inspection() {
        return inspection();
      },
      inspect: () => Promise.resolve(inspection()),
      recheck: () => Promise.resolve(inspection()),
      backups: () => Promise.resolve(inspection().coverage.backups),
      readServer: () => Promise.resolve(),
      archiveCurrentWal: () => Promise.resolve(),
      assertReady: () => undefined,
      isArchiving: true,
      betweenInspections: (work: () => Promise<unknown>) => work(),
    } as unknown as Watcher;
  }

  /** Sets what pgBackRest does for a command. */
  on(command: string, script: string): void {
    writeFileSync(`${this.dir}/on-${command}`, script);
  }

  calls(command: string): readonly string[] {
    return readFileSync(`${this.dir}/calls`, 'utf8')
      .split('\n')
      .filter((line) => line.split(' ').includes(command));
  }

  /** Starts an operation on pg2, and returns its id and a function that ends it. */
  async elsewhere(request: OperationRequest) {
    const done = new AbortController();
    const started = await this.rig.process('pg2').operations.start(request, () => once(done.signal, 'abort'));
    const end = (): Promise<unknown> => {
      done.abort();
      return started.result;
    };
    return { id: started.record().id, end };
  }

  #context(backup: JsonRecord, signal: AbortSignal): BackupContext {
    const own = { repository: { path: `${this.dir}/repository` }, program: `${this.dir}/program`, ...backup };
    const decoded = featureSettingsOf({ local: { kornak: { backup: own } }, shared: {} }, 'backup');
    if (!('settings' in decoded)) throw new Error(decoded.errors.join('; '));
    const { operations } = this.process;
    return {
      scope: 'shop',
      name: 'pg1',
      dir: this.dir,
      clock: realClock,
      signal,
      keys: memoryKeys(),
      log: { log: () => undefined },
      sources: () => ({ local: {}, shared: {} }),
      settings: () => decoded.settings,
      cluster: () => ({ view: this.view, isCurrent: true }),
      publish: ({ kind }: FeatureEvent) => this.events.push(kind),
      callApi: () => Promise.resolve(this.reply()),
      operations: {
        start: operations.start.bind(operations),
        list: () => operationsOf([...this.rig.store.keys.values()], this.rig.keys),
        task: () => undefined,
      },
    } as unknown as BackupContext;
  }

  #member(): LocalMember {
    const superuser = { username: 'postgres', password: new Redacted('unused') };
    return {
      dataDir: this.dir,
      stateDir: this.dir,
      config: () => ({ postgresql: { database: 'postgres', superuser } }),
      status: () => ({ isPrimary: this.isPrimary, isLeader: this.isPrimary }),
      server: () => ({ host: this.dir, port: 5432 }),
      sql: () => Promise.resolve([{ name: 'pg2', lag: '0' }]),
    } as unknown as LocalMember;
  }
}
