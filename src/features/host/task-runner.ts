// Runs a feature's tasks, and keeps their records in one file each.
import { randomBytes } from 'node:crypto';
import { readdir, readFile } from 'node:fs/promises';
import { recordFromJson } from '../../core/layout/fields.ts';
import type { TaskRecord } from '../../core/model/task.ts';
import { HOST_ERRORS } from '../../errors/features/host.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import type { Log } from '../../ports/log.ts';
import { reasonOf } from '../../postgres/job-failure.ts';
import { ensureDirectory, type FileOwner, removeFile, writeFileIfChanged } from '../../system/write-file.ts';
import type { RunningTask, Tasks } from '../feature.ts';
import { logFailure, problemOf } from './problem-of.ts';

const KEPT_MAX = 50;
const RUNNING_MAX = 8;

export interface TaskPlace {
  readonly feature: string;
  readonly member: string;
  readonly dir: string;
  readonly owner: FileOwner | undefined;
  readonly log: Log;
  /** Aborted when the feature stops. */
  readonly signal: AbortSignal;
}

export class TaskRunner implements Tasks {
  readonly #place: TaskPlace;
  readonly #records = new Map<string, TaskRecord>();
  readonly #running = new Map<string, { readonly cancel: AbortController; readonly ended: Promise<void> }>();

  constructor(place: TaskPlace) {
    this.#place = place;
  }

  get isBusy(): boolean {
    return this.#running.size > 0;
  }

  /** Reads the records of earlier hosts. Files in an unknown format are skipped. */
  async load(): Promise<void> {
    const { dir } = this.#place;
    for (const name of await readdir(dir).catch(() => [])) {
      const stored = recordFromJson(await readFile(`${dir}/${name}`, 'utf8').catch(() => ''));
      if (stored?.['version'] !== 1 || `${String(stored['id'])}.json` !== name) continue;
      const record = stored as unknown as TaskRecord;
      const problem = HOST_ERRORS.taskInterrupted({ kind: record.kind });
      this.#records.set(record.id, record.state === 'running' ? { ...record, state: 'interrupted', problem } : record);
    }
  }

  async start(kind: string, run: (task: RunningTask) => Promise<unknown>): Promise<TaskRecord> {
    const { feature, member } = this.#place;
    if (this.#running.size >= RUNNING_MAX)
      throw new KornakError(HOST_ERRORS.tooManyTasks({ feature, count: RUNNING_MAX }));
    const startedAt = new Date().toISOString();
    const id = `${startedAt.replaceAll(/[-:.]/g, '')}-${randomBytes(3).toString('hex')}`;
    const record: TaskRecord = { version: 1, id, kind, member, state: 'running', started_at: startedAt };
    const cancel = new AbortController();
    this.#records.set(id, record);
    const stored = this.#store(record);
    this.#running.set(id, { cancel, ended: stored.then(() => this.#run(record, run, cancel)) });
    await stored;
    return record;
  }

  get(id: string): TaskRecord | undefined {
    return this.#records.get(id);
  }

  list(): readonly TaskRecord[] {
    return [...this.#records.values()].toSorted((a, b) => (a.id < b.id ? 1 : -1));
  }

  cancel(id: string): void {
    this.#running.get(id)?.cancel.abort();
  }

  async allEnded(): Promise<void> {
    await Promise.all([...this.#running.values()].map(({ ended }) => ended));
  }

  async #run(record: TaskRecord, run: (task: RunningTask) => Promise<unknown>, cancel: AbortController): Promise<void> {
    const { id, kind } = record;
    const stop = (): void => cancel.abort();
    this.#place.signal.addEventListener('abort', stop);
    if (this.#place.signal.aborted) stop();
    const progress: RunningTask['progress'] = (now) => {
      if (this.#records.get(id)?.state === 'running') this.#records.set(id, { ...record, progress: now });
    };
    let ending: Pick<TaskRecord, 'state' | 'result' | 'problem'>;
    try {
      ending = { state: 'succeeded', result: await run({ id, signal: cancel.signal, progress }) };
    } catch (error) {
      ending = this.#failureOf(kind, error, cancel.signal);
    }
    this.#place.signal.removeEventListener('abort', stop);
    const ended = { ...record, ...ending, ended_at: new Date().toISOString() };
    await this.#store(ended);
    this.#records.set(id, ended);
    this.#running.delete(id);
    await this.#forgetOldest();
  }

  #failureOf(kind: string, error: unknown, cancelled: AbortSignal): Pick<TaskRecord, 'state' | 'problem'> {
    const { feature, log, signal } = this.#place;
    if (signal.aborted) return { state: 'interrupted', problem: HOST_ERRORS.taskInterrupted({ kind }) };
    if (cancelled.aborted) return { state: 'cancelled', problem: HOST_ERRORS.taskCancelled({ kind }) };
    if (!(error instanceof KornakError)) logFailure(log, feature, error);
    return { state: 'failed', problem: problemOf(feature, error) };
  }

  /** A full disk must not prevent a task, which may be the way to recover from it. */
  async #store(record: TaskRecord): Promise<void> {
    const { dir, owner, log } = this.#place;
    try {
      await ensureDirectory(dir, owner);
      await writeFileIfChanged({ path: `${dir}/${record.id}.json`, mode: 0o600, owner }, JSON.stringify(record));
    } catch (error) {
      log.log('WARNING', `could not store the record of task ${record.id}: ${reasonOf(error)}`);
    }
  }

  async #forgetOldest(): Promise<void> {
    for (const { id, state } of this.list().slice(KEPT_MAX)) {
      if (state === 'running') continue;
      this.#records.delete(id);
      await removeFile(`${this.#place.dir}/${id}.json`).catch(() => false);
    }
  }
}
