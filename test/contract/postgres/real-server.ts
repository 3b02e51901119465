// One real server for the contract. It uses none of Kornak's code, so that the contract shows what PostgreSQL itself does.
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Client } from 'pg';
import { eventually } from '../../support/real-clock.ts';
import type { Commit, ContractServer, Mistake, Settings } from './harness.ts';

export interface Place {
  readonly binDir: string;
  /** Has a directory for each server, with its data and its socket. */
  readonly root: string;
  readonly account: { readonly uid?: number; readonly gid?: number };
  /** By id: a position inside each commit's record. */
  readonly commits: bigint[];
}

const MISTAKES: Readonly<Record<Mistake, string>> = {
  'an unknown name': 'work_men = 8MB',
  'a syntax error': 'work_mem = 64 MB',
  'an unreadable file': '',
  'a wrong value': 'work_mem = 1G',
};

function lsnOf(text: string): bigint {
  const [high, low] = text.split('/');
  return (BigInt(`0x${high}`) << 32n) + BigInt(`0x${low}`);
}

export class RealServer implements ContractServer {
  readonly #name: string;
  readonly #place: Place;
  readonly #dir: string;
  readonly #frozen = new Set<number>();
  #settings: Settings = {};
  #hold: 'replay' | 'restore' | undefined;
  #postmaster: ChildProcess | undefined;
  #session: Client | undefined;
  #log = '';

  constructor(name: string, place: Place) {
    this.#name = name;
    this.#place = place;
    this.#dir = join(place.root, name);
    this.setMistake(undefined);
  }

  async start(role: 'primary' | 'standby', settings: Settings & { holdsReplay?: true } = {}): Promise<void> {
    const { binDir, account } = this.#place;
    this.#settings = settings;
    this.#hold = settings.holdsReplay && 'replay';
    this.#writeSettings();
    if (role === 'standby') writeFileSync(join(this.#dir, 'standby.signal'), '');
    const postmaster = spawn(join(binDir, 'postgres'), ['-D', this.#dir, '-k', this.#dir], {
      ...account,
      cwd: this.#dir,
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    postmaster.stderr.on('data', (data: Buffer) => (this.#log += data.toString()));
    this.#postmaster = postmaster;
    await eventually(`${this.#name} accepts connections`, async () => {
      if (postmaster.exitCode !== null) throw new Error(`${this.#name} exited:\n${this.#log}`);
      this.#session = await this.#connect().catch(() => undefined);
      return this.#session !== undefined;
    });
  }

  stopFast(): Promise<void> {
    return this.#stop('SIGINT');
  }

  crash(): Promise<void> {
    for (const pid of this.#frozen) this.#thaw(pid);
    return this.#stop('SIGQUIT');
  }

  async promote(): Promise<void> {
    await this.#value('SELECT pg_promote()');
  }

  async reload(settings: Settings = {}): Promise<void> {
    this.#settings = { ...this.#settings, ...settings };
    this.#writeSettings();
    this.#postmaster?.kill('SIGHUP');
  }

  setMistake(mistake: Mistake | undefined): void {
    const path = join(this.#dir, 'mistake.conf');
    writeFileSync(path, mistake === undefined ? '' : MISTAKES[mistake]);
    chmodSync(path, mistake === 'an unreadable file' ? 0 : 0o644);
  }

  async shownStandbys(): Promise<string> {
    return String(await this.#value('SHOW synchronous_standby_names'));
  }

  async commit(): Promise<Commit> {
    const { commits } = this.#place;
    const id = commits.length;
    const client = await this.#connect();
    const pid = await this.#value('SELECT pg_backend_pid()', client);
    await client.query(`BEGIN; INSERT INTO commits VALUES (${id})`);
    commits.push(lsnOf(String(await this.#value('SELECT pg_current_wal_insert_lsn()', client))) + 1n);
    let outcome: ReturnType<Commit['outcome']> = 'waiting';
    client.query('COMMIT').then(
      () => (outcome = 'acknowledged'),
      () => (outcome = 'failed'),
    );
    const waitEvent = `SELECT wait_event FROM pg_stat_activity WHERE pid = ${String(pid)}`;
    await eventually(
      'the commit is written',
      async () => outcome !== 'waiting' || (await this.#value(waitEvent)) === 'SyncRep',
    );
    return {
      id,
      outcome: () => outcome,
      cancel: async () => void (await this.#value(`SELECT pg_cancel_backend(${String(pid)})`)),
    };
  }

  async write(bytes: number): Promise<void> {
    const message = `SELECT pg_logical_emit_message(true, '', repeat('x', ${bytes}))`;
    await this.#session?.query(`BEGIN; SET LOCAL synchronous_commit = local; ${message}; COMMIT`);
  }

  async has({ id }: Commit): Promise<boolean> {
    return (await this.#value(`SELECT true FROM commits WHERE id = ${id}`)) === true;
  }

  async streamsFrom(): Promise<string | undefined> {
    const host = await this.#value("SELECT sender_host FROM pg_stat_wal_receiver WHERE status = 'streaming'");
    return typeof host === 'string' ? host.split('/').at(-1) : undefined;
  }

  async seesUnsentWal(): Promise<boolean> {
    const text = "SELECT true FROM pg_stat_replication WHERE state = 'streaming' AND flush_lsn > sent_lsn";
    return (await this.#value(text)) === true;
  }

  controlFileCovers({ id }: Commit): boolean {
    const { binDir, commits } = this.#place;
    const text = execFileSync(join(binDir, 'pg_controldata'), [this.#dir], { encoding: 'utf8', env: { LC_ALL: 'C' } });
    const end = /^Minimum recovery ending location: +(\S+)$/m.exec(text)?.[1];
    const commit = commits[id];
    if (end === undefined || commit === undefined) throw new Error(`no position in:\n${text}`);
    return lsnOf(end) >= commit;
  }

  async holdReplay(): Promise<void> {
    this.#hold = 'replay';
    await this.reload();
    await eventually('the delay is set', async () => (await this.#value('SHOW recovery_min_apply_delay')) === '1h');
    await eventually('the startup process has taken the signal', () => this.#isStartupAsleep());
  }

  async holdRestore(): Promise<void> {
    this.#hold = 'restore';
    await this.reload();
    await eventually('restore_command runs', () => existsSync(join(this.#dir, 'restoring')));
  }

  async resumeReplay(): Promise<void> {
    this.#hold = undefined;
    await this.reload();
    rmSync(join(this.#dir, 'restoring'), { force: true });
  }

  async terminateReceiver(): Promise<void> {
    const pid = await this.#pidOf('walreceiver');
    process.kill(pid, 'SIGTERM');
    await eventually('the receiver has exited', () => !existsSync(`/proc/${pid}`));
  }

  async freeze(type: 'walreceiver' | 'checkpointer'): Promise<() => Promise<void>> {
    const pid = await this.#pidOf(type);
    // Asleep, it holds no lock that would stop other processes too.
    await eventually(`the ${type} is frozen in its sleep`, async () => {
      process.kill(pid, 'SIGSTOP');
      this.#frozen.add(pid);
      const event = await this.#value(`SELECT wait_event_type FROM pg_stat_activity WHERE pid = ${pid}`);
      if (event !== 'Activity') this.#thaw(pid);
      return event === 'Activity';
    });
    return async () => this.#thaw(pid);
  }

  #thaw(pid: number): void {
    if (this.#frozen.delete(pid)) process.kill(pid, 'SIGCONT');
  }

  async #isStartupAsleep(): Promise<boolean> {
    const status = readFileSync(`/proc/${await this.#pidOf('startup')}/status`, 'utf8');
    return /^State:\s+S/m.test(status) && /^ShdPnd:\s+0+$/m.test(status);
  }

  async #pidOf(type: string): Promise<number> {
    const find = (): Promise<unknown> => this.#value(`SELECT pid FROM pg_stat_activity WHERE backend_type = '${type}'`);
    await eventually(`the ${type} runs`, async () => (await find()) !== undefined);
    return Number(await find());
  }

  #writeSettings(): void {
    const { standbys = '', upstream = '' } = this.#settings;
    const conninfo = `host=${join(this.#place.root, upstream)} user=postgres application_name=${this.#name}`;
    const restore = '[ -e restored ] || touch restored restoring; while [ -e restoring ]; do sleep 0.05; done; exit 1';
    const lines = [
      `synchronous_standby_names = '${standbys}'`,
      `primary_conninfo = '${upstream === '' ? '' : conninfo}'`,
      `recovery_min_apply_delay = '${this.#hold === 'replay' ? '1h' : '0'}'`,
      `restore_command = '${this.#hold === 'restore' ? restore : ''}'`,
    ];
    writeFileSync(join(this.#dir, 'contract.conf'), `${lines.join('\n')}\n`);
  }

  async #stop(signal: NodeJS.Signals): Promise<void> {
    const postmaster = this.#postmaster;
    if (postmaster === undefined || postmaster.exitCode !== null) return;
    postmaster.kill(signal);
    await once(postmaster, 'exit');
  }

  async #connect(): Promise<Client> {
    const client = new Client({ host: this.#dir, user: 'postgres', database: 'postgres' });
    // Every session ends with its server.
    client.on('error', () => undefined);
    await client.connect();
    return client;
  }

  async #value(text: string, client = this.#session): Promise<unknown> {
    if (client === undefined) throw new Error(`${this.#name} is not running`);
    return (await client.query<unknown[]>({ text, rowMode: 'array' })).rows[0]?.[0];
  }
}
