import { reasonOf } from '../../../core/basics/thrown.ts';
import type { Member } from '../../../core/model/cluster.ts';
import { namedCluster } from '../../../client/read-cluster.ts';
import { callFeature, type FeatureCall } from '../../../client/feature-client.ts';
import { localStamp } from '../../../ctl/output/local-time.ts';
import type { Session } from '../../../ctl/session.ts';
import { MONITOR_ERRORS } from '../../../errors/features/monitor.ts';
import { Refusal } from '../../../system/refusal.ts';
import { findMembers, memberNamed, requireMembers } from '../../../client/members/find.ts';
import { MONITOR_API } from '../api.ts';
import { DEFAULT_LINES, LINES_MAX, LOG_SOURCES } from '../choices.ts';
import { plain, plainJson } from '../text.ts';
import { inTimeOrder, type LogEntry, type MemberLogs } from '../logs/logs.ts';
import type { LogsOptions } from '../commands.ts';

const BUDGET_MS = 8_000;
const POLL_MS = 1_000;
/** How often a follower looks for new members. */
const ROUNDS_PER_SEARCH = 10;
const SOURCE_WIDTH = 8;

export async function showLogs(options: LogsOptions, session: Session): Promise<number> {
  const cluster = namedCluster(options.cluster, session);
  const found = await findMembers(cluster, session, options.memberUrl);
  const members =
    options.member.length === 0
      ? requireMembers(found)
      : [...new Set(options.member)].map((name) => memberNamed(found, name));
  if (!found.isComplete && options.member.length === 0)
    session.terminal.talk('etcd is unreachable, so members may be missing; add them with --member-url');
  const reader = new LogReader(options, session, members);
  await reader.printPast();
  if (options.follow !== true) return 0;
  session.terminal.progress(undefined);
  for (let round = 1; !session.terminal.isOutputClosed; round += 1) {
    if (round % ROUNDS_PER_SEARCH === 0 && options.member.length === 0)
      void findMembers(cluster, session, options.memberUrl).then(
        (again) => reader.add(again.members),
        () => undefined,
      );
    reader.poll();
    await session.terminal.sleep(POLL_MS);
    reader.printArrived();
  }
  return 0;
}

/** Reads all members in parallel. One that does not answer delays no other, and is caught up when it returns. */
class LogReader {
  readonly #options: LogsOptions;
  readonly #session: Session;
  readonly #startedAt: string;
  readonly #members = new Map<string, Member>();
  readonly #cursors = new Map<string, string>();
  readonly #asking = new Set<string>();
  /** The last warnings about each member, so that they are not repeated every second. */
  readonly #warnings = new Map<string, readonly string[]>();
  #arrived: LogEntry[] = [];

  constructor(options: LogsOptions, session: Session, members: readonly Member[]) {
    this.#options = options;
    this.#session = session;
    this.#startedAt = session.terminal.now().toISOString();
    this.add(members);
  }

  add(members: readonly Member[]): void {
    for (const member of members) this.#members.set(member.name, member);
  }

  async printPast(): Promise<void> {
    const { since, until, lines: asked, follow } = this.#options;
    const lines = asked ?? (since === undefined ? DEFAULT_LINES : LINES_MAX);
    const answers = await Promise.all(
      [...this.#members.values()].map((member) => this.#ask(member, { since, until, lines })),
    );
    const logs = answers.filter((answer) => answer !== undefined);
    if (logs.length === 0 && follow !== true) throw new Refusal(MONITOR_ERRORS.noLogs());
    const entries = inTimeOrder(logs.flatMap((each) => each.entries));
    if (since !== undefined && asked === undefined && logs.some((each) => each.is_truncated))
      this.#session.terminal.talk(
        'The period has too many entries, so some older ones are missing; shorten it with --until',
      );
    this.#print(since !== undefined && asked === undefined ? entries : entries.slice(-lines));
    for (const line of journalNote(logs)) this.#session.terminal.talk(line);
  }

  poll(): void {
    for (const member of this.#members.values()) if (!this.#asking.has(member.name)) void this.#pollOne(member);
  }

  printArrived(): void {
    this.#print(inTimeOrder(this.#arrived));
    this.#arrived = [];
  }

  async #pollOne(member: Member): Promise<void> {
    const after = this.#cursors.get(member.name);
    this.#asking.add(member.name);
    const logs = await this.#ask(member, {
      after,
      since: after === undefined ? this.#startedAt : undefined,
      lines: LINES_MAX,
    });
    this.#asking.delete(member.name);
    if (logs?.is_truncated === true)
      this.#session.terminal.talk(plain(`${member.name}: too many new entries; some were skipped`));
    this.#arrived.push(...(logs?.entries ?? []));
  }

  async #ask(member: Member, parameters: FeatureCall['params']): Promise<MemberLogs | undefined> {
    const params = { ...parameters, source: this.#options.source.join(',') || undefined };
    try {
      const logs = await callFeature(this.#session, member, { ...MONITOR_API.logs, params, budgetMs: BUDGET_MS });
      this.#cursors.set(member.name, logs.cursor);
      this.#warn(
        member,
        logs.notes
          .filter((note) => note.is_journal_denied !== true)
          .map(({ source, text }) => `${source} log of ${member.name}: ${text}`),
      );
      return logs;
    } catch (error) {
      this.#warn(member, [`No logs from ${member.name}: ${reasonOf(error)}`]);
      return undefined;
    }
  }

  #warn({ name }: Member, warnings: readonly string[]): void {
    const before = this.#warnings.get(name) ?? [];
    for (const text of warnings) if (!before.includes(text)) this.#session.terminal.talk(plain(text));
    this.#warnings.set(name, warnings);
  }

  #print(entries: readonly LogEntry[]): void {
    const width = Math.max(...[...this.#members.keys()].map((name) => plain(name).length));
    for (const entry of entries)
      this.#session.terminal.out(this.#options.json === true ? plainJson(entry) : logLine(entry, width));
  }
}

/** One line for all members. Setup keeps the agent out of the journal on purpose, so this is no failure. */
export function journalNote(logs: readonly Pick<MemberLogs, 'notes'>[]): readonly string[] {
  const denied = logs.flatMap(({ notes }) => notes).filter((note) => note.is_journal_denied === true);
  const sources = LOG_SOURCES.filter((source) => denied.some((note) => note.source === source));
  if (sources.length === 0) return [];
  const units = sources.map((source) => `-u '*${source}*'`).join(' ');
  return [`Note: to see the log of ${sources.join(' and ')}, run this as root on each host: journalctl ${units}`];
}

/** Further lines are indented, so that a message cannot imitate another entry. */
export function logLine({ time, member, source, text }: LogEntry, nameWidth: number): string {
  const lines = text.split('\n').map((line) => plain(line.replace(/^\t/, '').replaceAll('\t', '  ')));
  const stamp = localStamp(new Date(time)).slice(0, -2);
  return `${stamp} ${plain(member).padEnd(nameWidth)} ${plain(source).padEnd(SOURCE_WIDTH)} ${lines.join('\n    ')}`;
}
