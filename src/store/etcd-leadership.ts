// Reads and transfers etcd's own leadership.
import { isRecord, type JsonRecord } from '../core/basics/json-record.ts';
import type { Reply } from './gateway-reply.ts';
import { listFrom } from './json-record.ts';

const STATUS_MS = 1_000;
const TRANSFER_MS = 3_000;

/** etcd's voting members, by name. */
export interface EtcdRoles {
  readonly leader: string;
  readonly members: readonly string[];
}

type CallMember = (url: string, path: string, body: JsonRecord, budgetMs: number) => Promise<Reply>;

export class EtcdLeadership {
  readonly #call: CallMember;
  #members: readonly JsonRecord[] = [];
  #leaderId: unknown;

  constructor(call: CallMember) {
    this.#call = call;
  }

  /** Learns from a member list or a status that was requested for another purpose. */
  note(body: JsonRecord): void {
    const listed = listFrom(body['members'])?.filter(isRecord) ?? [];
    if (listed.length > 0) this.#members = listed;
    else this.#leaderId = body['leader'];
  }

  /** Makes no request, so it may be out of date. Undefined while etcd has no leader, or a member is joining. */
  lastSeen(): EtcdRoles | undefined {
    const leader = this.#leader();
    if (leader === undefined || this.#members.some((each) => each['isLearner'] === true)) return undefined;
    return { leader: String(leader['name']), members: this.#members.map((each) => String(each['name'])) };
  }

  /** Whether every member answers, reports no alarm, and follows that leader. */
  async isHealthyUnder(leader: string): Promise<boolean> {
    const id = this.#named(leader)?.['ID'];
    const ask = (member: JsonRecord): Promise<Reply> => this.#ask(member, '/maintenance/status', {}, STATUS_MS);
    return (await Promise.all(this.#members.map(ask))).every(
      (reply) =>
        reply.kind === 'ok' && reply.body['leader'] === id && (listFrom(reply.body['errors']) ?? []).length === 0,
    );
  }

  /** Returns the reason if etcd does not confirm the transfer. It may have happened nevertheless. */
  async transfer(from: string, to: string): Promise<string | undefined> {
    const body = { targetID: String(this.#named(to)?.['ID']) };
    const reply = await this.#ask(this.#named(from), '/maintenance/transfer-leadership', body, TRANSFER_MS);
    return reply.kind === 'ok' ? undefined : reply.why;
  }

  #leader(): JsonRecord | undefined {
    return this.#members.find((each) => each['ID'] === this.#leaderId);
  }

  #named(name: string): JsonRecord | undefined {
    return this.#members.find((each) => each['name'] === name);
  }

  async #ask(member: JsonRecord | undefined, path: string, body: JsonRecord, budgetMs: number): Promise<Reply> {
    const [url] = listFrom(member?.['clientURLs']) ?? [];
    if (typeof url === 'string' && URL.canParse(url)) return await this.#call(url, path, body, budgetMs);
    return { kind: 'failed', sent: false, why: 'the etcd member has no client URL' };
  }
}
