// A client whose query timeout sends a cancel request, and which ignores warnings, as most drivers do.
import { randomUUID } from 'node:crypto';
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from 'pg';
import type { Member } from '../../src/local/cluster/member.ts';
import { missingRows } from '../../src/local/writer/missing-rows.ts';

const CANCEL_REQUEST_CODE = 80_877_102;
const QUERY_CANCELED = '57014';
const THINK_MS = 50;

/** It has one session, and stops when that ends. */
export class ImpatientWriter {
  cancels = 0;
  hasSession = true;
  readonly #member: Member;
  readonly #client: Client;
  readonly #acknowledged: string[] = [];

  constructor(member: Member) {
    this.#member = member;
    this.#client = member.client(600_000);
    this.#client.on('error', () => (this.hasSession = false));
  }

  get count(): number {
    return this.#acknowledged.length;
  }

  async start(timeoutMs: number): Promise<void> {
    await this.#client.connect();
    await this.#client.query('create table if not exists impatient (id text primary key)');
    void this.#write(timeoutMs);
  }

  async stop(): Promise<void> {
    this.hasSession = false;
    await this.#client.end().catch(() => undefined);
  }

  /** The acknowledged rows that this member lacks. */
  async lostOn(member: Member): Promise<number> {
    const acknowledged = [...this.#acknowledged];
    const kept = await member.sql('select id from impatient where id = any($1)', [acknowledged]);
    return missingRows(
      acknowledged,
      kept.map(({ id }) => id),
    ).length;
  }

  async #write(timeoutMs: number): Promise<void> {
    while (this.hasSession) {
      const id = randomUUID();
      const timer = setTimeout(() => this.#cancel(), timeoutMs);
      try {
        await this.#client.query('insert into impatient values ($1)', [id]);
        this.#acknowledged.push(id);
      } catch (error) {
        if ((error as { code?: string }).code !== QUERY_CANCELED) this.hasSession = false;
      }
      clearTimeout(timer);
      await sleep(THINK_MS);
    }
  }

  #cancel(): void {
    const { processID, secretKey } = this.#client as Client & { processID: number; secretKey: number };
    const request = Buffer.alloc(16);
    for (const [at, value] of [request.length, CANCEL_REQUEST_CODE, processID, secretKey].entries())
      request.writeInt32BE(value, 4 * at);
    const { host, port } = this.#member.target;
    const socket = connect({ host, port }, () => {
      this.cancels += 1;
      socket.end(request);
    });
    socket.on('error', () => socket.destroy());
  }
}
