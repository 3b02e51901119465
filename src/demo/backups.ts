// The demo's accident and its repair: back up, drop the writers' tables, and restore those as they were just before. It runs the commands that
// an operator would. Backups are turned on only when they are asked for, so the demo needs no pgBackRest otherwise.
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { BACKUP_ERRORS } from '../errors/features/backup.ts';
import type { Member } from '../local/cluster/member.ts';
import { freePorts } from '../local/network/ports.ts';
import { findProgram } from '../local/process/launch.ts';
import { findServerOwner, giveTo } from '../local/process/postgres-account.ts';
import type { RunResult } from '../local/process/run.ts';
import { SCOPE } from './member-file.ts';

export interface BackupsOptions {
  readonly home: string;
  /** The tables of all writers. */
  readonly tables: () => readonly string[];
  readonly report: (source: string, text: string) => void;
}

const DATABASE = 'postgres';
const ATTEMPTS = 20;
const RETRY_MS = 500;

export class DemoBackups {
  readonly #options: BackupsOptions;
  #hasBackup = false;
  #droppedAt: string | undefined;
  #droppedTables: readonly string[] = [];

  constructor(options: BackupsOptions) {
    this.#options = options;
  }

  get isTableDropped(): boolean {
    return this.#droppedAt !== undefined;
  }

  /** A backup from before a major upgrade reaches no later time. */
  forgetBackup(): void {
    this.#hasBackup = false;
  }

  async backUp(leader: Member, signal: AbortSignal): Promise<void> {
    const { report } = this.#options;
    if (findProgram('pgbackrest') === undefined) return report('demo', 'back-up: install pgbackrest, and try again');
    if (this.isTableDropped) return report('demo', 'back-up: restore the table first');
    report('you', 'back-up');
    if (!this.#hasBackup) await this.#configure(leader);
    let result = await leader.ctl('backup', 'create');
    for (let attempt = 1; result.code !== 0 && attempt < ATTEMPTS && !signal.aborted; attempt += 1) {
      // archive_mode changes only with a restart.
      if (result.stderr.includes(BACKUP_ERRORS.restartPending.code)) await this.#restart(leader);
      else await sleep(RETRY_MS);
      result = await leader.ctl('backup', 'create');
    }
    this.#hasBackup ||= result.code === 0;
    this.#show(result);
  }

  /** The lock keeps the writers out, so every acknowledged row is older than the time to restore to. */
  async dropTable(leader: Member): Promise<void> {
    const { tables, report } = this.#options;
    const names = tables();
    const table = names.join(', ');
    if (this.isTableDropped) return report('demo', 'drop-table: the table is gone already');
    if (!this.#hasBackup) return report('demo', 'drop-table: back up first');
    const client = leader.client(10_000);
    try {
      await client.connect();
      await client.query(`BEGIN; LOCK TABLE ${table}`);
      const { rows } = await client.query<{ at: string }>('SELECT clock_timestamp()::text AS at');
      await client.query(`DROP TABLE ${table}; COMMIT`);
      this.#droppedAt = rows[0]?.at;
      this.#droppedTables = names;
      report('you', `drop-table: DROP TABLE ${table}`);
    } catch (error) {
      report('demo', `drop-table: ${String(error)}`);
    } finally {
      await client.end().catch(() => undefined);
    }
  }

  async restoreTable(leader: Member): Promise<void> {
    const at = this.#droppedAt ?? '';
    const which = [...this.#droppedTables.flatMap((table) => ['--table', table]), '--database', DATABASE];
    this.#options.report('you', `kornakctl restore ${which.join(' ')} --to-time "${at}"`);
    const result = await leader.ctl('restore', '--force', ...which, '--to-time', at);
    if (result.code !== 0) return this.#show(result);
    this.#droppedAt = undefined;
    for (const [line] of result.stdout.matchAll(/^Restored .*/gm)) this.#options.report('demo', line);
  }

  async #configure(leader: Member): Promise<void> {
    const path = join(this.#options.home, 'backups');
    await mkdir(path, { recursive: true });
    giveTo(findServerOwner(), path);
    const [port] = await freePorts(1);
    const settings = [`repository.path=${JSON.stringify(path)}`, `port=${port}`];
    const result = await leader.ctl(
      'edit-config',
      '--force',
      '--quiet',
      ...settings.flatMap((each) => ['--set', `kornak.backup.${each}`]),
    );
    this.#show({ ...result, stdout: `backups go to ${path}` });
  }

  async #restart(leader: Member): Promise<void> {
    const result = await leader.ctl('restart', SCOPE, '--pending', '--force');
    this.#show({ ...result, stdout: 'restarted PostgreSQL to turn archiving on' });
  }

  #show({ code, stdout, stderr }: RunResult): void {
    const text = code === 0 ? stdout : (/^error .*/m.exec(stderr)?.[0] ?? stderr);
    this.#options.report('demo', text.trim().split('\n')[0] ?? '');
  }
}
