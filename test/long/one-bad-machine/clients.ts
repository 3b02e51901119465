// The application. Its clients write to every member, so they see each commit that any server acknowledges.
import { Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Member } from '../../../src/local/cluster/member.ts';
import { newClient, type Session } from '../../../src/local/writer/session.ts';

export const DATABASE = 'shop';
export const LOGIN = { user: 'shop', password: 'shop-password' } as const;

const TIMEOUT_MS = 2_000;
const RETRY_MS = 250;
const KEPT_SESSION_PAUSE_MS = 20;

/** Commits on new connections to one member, with no failure between them. */
export interface Streak {
  readonly fromMs: number;
  readonly toMs: number;
}

export class Clients {
  readonly acknowledged: number[] = [];
  readonly #ca: string;
  readonly #note: (text: string) => void;
  readonly #streaks = new Map<Member, Streak>();
  readonly #loops: readonly Promise<void>[];
  #lastId = 0;
  #isStopped = false;

  /** Each member gets one client that keeps its session, and one that logs in for each commit. */
  constructor(members: readonly Member[], ca: string, note: (text: string) => void) {
    this.#ca = ca;
    this.#note = note;
    this.#loops = members.flatMap((member) => [this.#keepSession(member), this.#logInEachTime(member)]);
  }

  /** Undefined if the member's last new connection could not commit. */
  streak(member: Member): Streak | undefined {
    return this.#streaks.get(member);
  }

  /** The ids that a new connection to this member reads. */
  stored(member: Member): Promise<ReadonlySet<number>> {
    return this.#withSession(member, async ({ client }) => {
      const { rows } = await client.query<{ id: number }>('select id from orders');
      return new Set(rows.map(({ id }) => id));
    });
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#loops);
  }

  async #keepSession(member: Member): Promise<void> {
    const write = async (session: Session): Promise<void> => {
      while (!this.#isStopped) {
        await this.#insert(session);
        await sleep(KEPT_SESSION_PAUSE_MS);
      }
    };
    // The other client reports why a member refuses commits.
    while (!this.#isStopped) await this.#withSession(member, write).catch(() => sleep(4 * RETRY_MS));
  }

  async #logInEachTime(member: Member): Promise<void> {
    let last = '';
    while (!this.#isStopped) {
      const failure = await this.#withSession(member, (session) => this.#insert(session)).catch(String);
      const toMs = performance.now();
      if (failure === undefined) this.#streaks.set(member, { fromMs: this.streak(member)?.fromMs ?? toMs, toMs });
      else this.#streaks.delete(member);
      const outcome = failure ?? 'commits';
      if (outcome !== last) this.#note(`a new connection to ${member.name}: ${outcome}`);
      last = outcome;
      await sleep(RETRY_MS);
    }
  }

  async #insert({ client }: Session): Promise<void> {
    this.#lastId += 1;
    const id = this.#lastId;
    await client.query('insert into orders values ($1)', [id]);
    this.acknowledged.push(id);
  }

  /** Verifies the server's certificate, like `sslmode=verify-ca`. */
  async #withSession<T>({ target }: Member, work: (session: Session) => Promise<T>): Promise<T> {
    const socket = new Socket();
    const client = newClient(
      { ...target, ...LOGIN },
      {
        database: DATABASE,
        ssl: { ca: this.#ca, checkServerIdentity: () => undefined },
        stream: () => socket,
        connectionTimeoutMillis: TIMEOUT_MS,
        query_timeout: TIMEOUT_MS,
      },
    );
    const close = (): void => void socket.destroy();
    try {
      await client.connect();
      const result = await work({ target, client, close });
      await client.end();
      return result;
    } finally {
      close();
    }
  }
}
