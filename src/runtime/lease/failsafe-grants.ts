// Failsafe grants that this member gives to a leader that cannot reach etcd. A grant is binding from the moment it is requested,
// and is confirmed to the leader only once a durable record covers it. Records are postdated, so that renewals need not wait for the disk.
import type { GrantView } from '../../core/model/observation.ts';
import type { GrantVerdict } from '../../core/model/plan.ts';
import type { Problem } from '../../errors/problem.ts';
import { RUNTIME_ERRORS } from '../../errors/runtime.ts';
import type { CancelTimer, Clock } from '../../ports/clock.ts';
import type { ForgetRequest, GrantRequest } from '../../ports/peers.ts';
import {
  type GrantFile,
  type GrantGiven,
  type GrantOrder,
  type GrantsRead,
  type ActiveGrant,
  POSTDATED_MS,
} from '../../ports/grants.ts';
import { pause } from '../pause.ts';

/** How long a caller waits for the state directory. The file operation itself continues until the disk responds. */
const DISK_MS = 2_000;
/** No leader needs a longer grant: leases are configured shorter than this. */
const GRANT_MS_MAX = 3_600_000;
/** Normally there is only the current leader, and perhaps the previous one. */
const LEADERS_MAX = 16;

export interface FailsafeGrantsOptions {
  readonly file: GrantFile;
  readonly clock: Clock;
  readonly name: string;
  readonly scope: string;
  readonly onTrouble: (problem: Problem) => void;
  /** A grant began or ended. */
  readonly onChange: (reason: string) => void;
}

type FileWork = 'write' | 'remove';

function endOf({ receivedMs, lengthMs }: ActiveGrant): number {
  return receivedMs + lengthMs;
}

/** The record has no request number, because a delayed cancellation must not end the later renewals that it covers. */
function recordOf(grant: ActiveGrant): ActiveGrant {
  return grant.asked === undefined
    ? grant
    : { ...grant, asked: undefined, receivedMs: grant.receivedMs + POSTDATED_MS };
}

/** Whether an agent that starts with these records is bound for at least as long as `grant`. */
function covers(records: readonly ActiveGrant[], grant: ActiveGrant): boolean {
  return records.some(
    ({ leader, receivedMs, lengthMs }) =>
      leader === grant.leader && receivedMs >= grant.receivedMs && lengthMs >= grant.lengthMs,
  );
}

/** Requests overlap, so they can arrive out of order. Only a cancellation of the later one may end the grant. */
function laterOf(known: GrantOrder | undefined, arrived: GrantOrder): GrantOrder {
  return known !== undefined && (known.term - arrived.term || known.number - arrived.number) > 0 ? known : arrived;
}

function refused(status: 400 | 500 | 502 | 503, why: string): GrantGiven {
  return { kind: 'refused', status, why };
}

export class FailsafeGrants {
  private readonly options: FailsafeGrantsOptions;
  private readonly grants = new Map<string, ActiveGrant>();
  private verdict: GrantVerdict = { kind: 'refuse', status: 503, why: 'the agent has just started' };
  private unreadSinceMs: number | undefined;
  /** The slot positions from the last request. They are not persisted. */
  private lastSlots: { readonly leader: string; readonly slots: GrantRequest['slots'] } | undefined;
  /** The grant file exists, which proves that this member has not voted since it was written. */
  private hasFile = false;
  /** What survives a crash, whether or not the running file operation takes effect. */
  private durable: readonly ActiveGrant[] = [];
  private runningWrite:
    | { readonly records: readonly ActiveGrant[]; readonly done: Promise<string | undefined> }
    | undefined;
  private writing: Promise<string | undefined> = Promise.resolve(undefined);
  /** The last file operation in the queue, until it starts. */
  private next: { readonly what: FileWork; readonly done: Promise<string | undefined> } | undefined;

  constructor(options: FailsafeGrantsOptions) {
    this.options = options;
  }

  /** Must complete before the first decision. Returns true if the previous agent certainly left no vote behind. */
  async load(): Promise<boolean> {
    const { clock, file } = this.options;
    const late: Promise<GrantsRead> = pause(clock, DISK_MS).then(() => ({
      kind: 'unreadable',
      why: 'the disk does not answer',
    }));
    const found = await Promise.race([file.read(), late]);
    const nowMs = clock.bootMs();
    this.hasFile = found.kind === 'read';
    if (found.kind !== 'read') {
      this.unreadSinceMs = nowMs;
      if (found.kind === 'unreadable') this.options.onTrouble(RUNTIME_ERRORS.grantsUnreadable({ detail: found.why }));
      return false;
    }
    // The boot clock restarts at a reboot. No grant lasts longer than its length, counted from now.
    for (const grant of found.grants)
      this.grants.set(grant.leader, { ...grant, receivedMs: Math.min(grant.receivedMs, nowMs) });
    return true;
  }

  /** Sets the core's verdict, which applies to all requests until the next decision. */
  judge(verdict: GrantVerdict): void {
    this.verdict = verdict;
  }

  view(): GrantView {
    const nowMs = this.options.clock.bootMs();
    const last = [...this.grants.values()].toSorted((a, b) => endOf(b) - endOf(a))[0];
    if (last !== undefined && endOf(last) > nowMs) {
      const { leader, connUrl, receivedMs } = last;
      const slots = this.lastSlots?.leader === leader ? this.lastSlots.slots : {};
      return { kind: 'given', leader, connUrl, sinceMs: receivedMs, untilMs: endOf(last), slots };
    }
    return this.unreadSinceMs === undefined ? { kind: 'none' } : { kind: 'unread', sinceMs: this.unreadSinceMs };
  }

  /** While this is true, the member must neither acquire the leader lock nor vote. */
  isBound(): boolean {
    return this.view().kind === 'given';
  }

  async give(request: GrantRequest): Promise<GrantGiven> {
    const receivedMs = this.options.clock.bootMs();
    const { verdict } = this;
    if (verdict.kind === 'refuse') return refused(verdict.status, verdict.why);
    if (verdict.refusesUnfit && request.own?.isUnfit) return refused(503, 'the leader is unfit, and can be replaced');
    const lengthMs = request.own?.grantMs ?? verdict.grantMs;
    const refusal = this.misdirected(request) ?? this.outOfBounds(request.name, lengthMs);
    if (refusal !== undefined) return refusal;
    const grant = this.enter(request, receivedMs, lengthMs);
    this.lastSlots = { leader: request.name, slots: request.slots };
    const failure = await this.persist(grant);
    return failure === undefined
      ? { kind: 'accepted' }
      : refused(500, RUNTIME_ERRORS.grantNotSaved({ detail: failure }).message);
  }

  private misdirected({ name: leaderName, own }: GrantRequest): GrantGiven | undefined {
    const { name, scope } = this.options;
    if (leaderName === name) return refused(400, 'a member cannot request a failsafe grant from itself');
    if (own === undefined || (own.to === name && own.scope === scope)) return undefined;
    return refused(400, `this is ${name} of ${scope}, not ${own.to} of ${own.scope}`);
  }

  private outOfBounds(leaderName: string, lengthMs: number): GrantGiven | undefined {
    if (!(lengthMs > 0 && lengthMs <= GRANT_MS_MAX)) return refused(400, 'promise_ms is out of range');
    if (this.grants.has(leaderName)) return undefined;
    if (this.grants.size >= LEADERS_MAX) this.dropExpired();
    return this.grants.size < LEADERS_MAX
      ? undefined
      : refused(503, 'too many leaders have requested a failsafe grant');
  }

  /** Returns the grant in effect. A shorter grant must not replace an earlier one that ends later. */
  private enter({ name, connUrl, own }: GrantRequest, receivedMs: number, lengthMs: number): ActiveGrant {
    const before = this.grants.get(name);
    const active = before !== undefined && endOf(before) > receivedMs ? before : undefined;
    const asked = own && laterOf(active?.asked, { term: own.term, number: own.number });
    const grant =
      active !== undefined && endOf(active) > receivedMs + lengthMs
        ? { ...active, asked: active.asked && asked }
        : { leader: name, connUrl, asked, receivedMs, lengthMs };
    this.grants.set(name, grant);
    if (active === undefined) this.options.onChange(`gave a failsafe grant to ${name}`);
    return grant;
  }

  /** Cancels only a grant of the same term with a number up to `upTo`, because the request may have been delayed. */
  forget({ name, scope, to, term, upTo }: ForgetRequest): void {
    const grant = this.grants.get(name);
    if (scope !== this.options.scope || to !== this.options.name || grant?.asked === undefined) return;
    if (grant.asked.term !== term || grant.asked.number > upTo) return;
    this.grants.delete(name);
    // The file must not be written while a vote may be in flight. An outdated file only makes this member wait longer.
    if (this.verdict.kind === 'give') void this.save().then((failure) => this.report(failure));
    this.options.onChange(`${name} cancelled its failsafe grant`);
  }

  /** Removes the grant file before a vote, because the file would claim that there is none. Resolves with the reason if that fails. */
  clear(): Promise<string | undefined> {
    return this.enqueue('remove', async () => {
      if (!this.hasFile) return undefined;
      this.durable = [];
      const failure = await this.options.file.remove();
      this.hasFile = failure !== undefined;
      return failure;
    });
  }

  private dropExpired(): void {
    const nowMs = this.options.clock.bootMs();
    for (const [name, grant] of this.grants) if (endOf(grant) <= nowMs) this.grants.delete(name);
  }

  /** Waits for the earliest write that covers the grant. If a write fails that nothing waits for, the next request waits for its own. */
  private async persist(grant: ActiveGrant): Promise<string | undefined> {
    const running = this.runningWrite;
    const saved = this.save();
    if (covers(this.durable, grant)) return undefined;
    const failure = await (running !== undefined && covers(running.records, grant) ? this.inTime(running.done) : saved);
    this.report(failure);
    return failure;
  }

  private report(failure: string | undefined): void {
    if (failure !== undefined) this.options.onTrouble(RUNTIME_ERRORS.grantNotSaved({ detail: failure }));
  }

  private save(): Promise<string | undefined> {
    return this.enqueue('write', async () => {
      const records = [...this.grants.values()].map(recordOf);
      this.hasFile = true;
      this.durable = this.durable.filter((record) => covers(records, record));
      this.runningWrite = { records, done: this.options.file.write(records) };
      const failure = await this.runningWrite.done;
      this.runningWrite = undefined;
      this.durable = failure === undefined ? records : [];
      return failure;
    });
  }

  /** Runs file operations one at a time, so that the last one wins. Callers share a queued operation of the same kind. */
  private enqueue(what: FileWork, work: () => Promise<string | undefined>): Promise<string | undefined> {
    if (this.next?.what !== what) {
      const done = this.writing.then(() => {
        if (this.next?.done === done) this.next = undefined;
        return work();
      });
      this.next = { what, done };
      this.writing = done;
    }
    return this.inTime(this.next.done);
  }

  private async inTime(done: Promise<string | undefined>): Promise<string | undefined> {
    let cancel: CancelTimer = () => undefined;
    const late = new Promise<string>((resolve) => {
      cancel = this.options.clock.after(DISK_MS, () => {
        resolve('the disk does not answer');
      });
    });
    return Promise.race([done, late]).finally(cancel);
  }
}
