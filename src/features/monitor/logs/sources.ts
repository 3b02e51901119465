// Where each program on this host writes its log.
import { readFile, readlink, stat } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { callAgent } from '../../../client/call-agent.ts';
import { collectorFile, stderrFile } from '../../../postgres/access/logs/log-files.ts';
import type { FeatureContext, LocalMember } from '../../feature.ts';
import { ownUnit } from '../../../system/own-unit.ts';
import { readJournal, readServiceJournal } from './journal.ts';
import { isInWindow, type LogSource, type LogWindow, type SourceLogs } from './logs.ts';
import { stampOf } from './parse-log.ts';
import { readFiles, withRotated } from './read-files.ts';

type Context = Pick<FeatureContext<'monitor'>, 'callApi' | 'settings'>;

const SQL_MS = 1_000;
const AGENT_MS = 2_000;
const ZONE_KEPT_MS = 60_000;

export class LogSources {
  readonly #context: Context;
  readonly #member: LocalMember;
  #zone: { readonly name: string | undefined; readonly atMs: number } | undefined;

  constructor(context: Context, member: LocalMember) {
    this.#context = context;
    this.#member = member;
  }

  /** Empty if the program does not run on this host. Rejects if its log exists and cannot be read. */
  async read(source: LogSource, window: LogWindow): Promise<readonly SourceLogs[]> {
    if (source === 'agent') return [await this.#agent(window)];
    if (source === 'postgres') return this.#postgres(window);
    const configured = this.#context.settings()[source === 'etcd' ? 'etcdLog' : 'haproxyLog'];
    const paths = await withRotated(configured ?? `/var/log/${source}.log`);
    if (configured !== undefined && paths.length === 0) throw new Error(`${configured} does not exist`);
    const found =
      paths.length > 0
        ? await readFiles({ paths, format: 'stderr' }, window)
        : await readServiceJournal(`*${source}*`, window);
    return found === undefined ? [] : [found];
  }

  async #agent(window: LogWindow): Promise<SourceLogs> {
    const { dir } = this.#member.config().log;
    const paths = dir === undefined ? await agentOutput() : await withRotated(join(dir, 'patroni.log'));
    if (paths.length > 0) return readFiles({ paths, format: 'stderr', refusesLinks: dir !== undefined }, window);
    const unit = window.after?.positions['memory'] === undefined ? ownUnit() : undefined;
    return (unit === undefined ? undefined : await readJournal(unit, window)) ?? this.#agentMemory(window);
  }

  /** For an agent that logs to a pipe, as in a container, or to a journal that its account cannot read. */
  async #agentMemory(window: LogWindow): Promise<SourceLogs> {
    const { apiUrl } = this.#member.config().restapi;
    const { body: lines } = await callAgent(this.#context, apiUrl, 'GET /kornak/recent-log', { budgetMs: AGENT_MS });
    if (lines === undefined) throw new Error('the agent writes its log to no readable file; set log.dir');
    const afterId = window.after?.positions['memory'] ?? 0;
    const records = lines
      .filter(({ id = 0 }) => id > afterId)
      .map(({ at_ms: atMs = 0, text = '' }) => ({ atMs, text: stampOf(text, { modifiedMs: atMs })?.rest ?? text }));
    const oldestMs = lines[0]?.at_ms ?? 0;
    const note = `only the lines since ${new Date(oldestMs).toISOString()} are in memory; set log.dir to keep more`;
    return {
      records: records.filter((record) => isInWindow(record, window)),
      positions: { memory: lines.at(-1)?.id ?? afterId },
      isTruncated: false,
      ...((window.sinceMs ?? Infinity) < oldestMs && { note }),
    };
  }

  /** With the logging collector, messages from before its start are still in the server's standard error. */
  async #postgres(window: LogWindow): Promise<readonly SourceLogs[]> {
    const { stateDir, dataDir, runAs } = this.#member;
    const zone = await this.#logZone();
    const paths = await withRotated(stderrFile(stateDir).path);
    const logs = [await readFiles({ paths, format: 'stderr', zone, refusesLinks: true }, window)];
    const collected = (await plainCollectorFile(dataDir)) ?? (await collectorFile(dataDir));
    if (collected === undefined) return logs;
    const files = { paths: await withRotated(collected.path), format: collected.format, zone, ownerUid: runAs?.uid };
    return [...logs, await readFiles(files, window)];
  }

  /** PostgreSQL abbreviates the zone in its log, and abbreviations are ambiguous. */
  async #logZone(): Promise<string | undefined> {
    if (this.#zone !== undefined && performance.now() - this.#zone.atMs < ZONE_KEPT_MS) return this.#zone.name;
    const rows = await this.#member.sql({ timeoutMs: SQL_MS }, (query) => query('show log_timezone')).catch(() => []);
    const name = rows[0]?.['log_timezone'];
    this.#zone = { name: typeof name === 'string' ? name : this.#zone?.name, atMs: performance.now() };
    return this.#zone.name;
  }
}

/** The file that the agent's standard error is redirected to. The agent is the parent of the feature host. */
async function agentOutput(): Promise<readonly string[]> {
  const link = `/proc/${process.ppid}/fd/2`;
  if ((await stat(link).catch(() => undefined))?.isFile() !== true) return [];
  const paths = await withRotated(await readlink(link));
  return paths.length > 0 ? paths : [link];
}

/** The plain format has everything that log_line_prefix adds. */
async function plainCollectorFile(dataDir: string): Promise<{ format: 'stderr'; path: string } | undefined> {
  const text = await readFile(join(dataDir, 'current_logfiles'), 'utf8').catch(() => '');
  const path = /^stderr (.+)$/m.exec(text)?.[1];
  return path === undefined ? undefined : { format: 'stderr', path: resolve(dataDir, path) };
}
