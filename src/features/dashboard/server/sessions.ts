// Logins and their sessions. Sessions are kept in memory, so they end when the process does.
import { randomBytes } from 'node:crypto';
import pLimit from 'p-limit';
import type { DashboardUser } from '../../../config/features/dashboard.ts';
import type { Role } from '../protocol.ts';
import { DECOY_HASH, isPassword } from './passwords.ts';

export const SESSION_MS = 12 * 3_600_000;
const SESSIONS_MAX = 1_000;

export interface Visitor {
  readonly user: string;
  readonly role: Role;
  readonly csrfToken: string;
}

interface StoredSession {
  readonly user: DashboardUser;
  readonly csrfToken: string;
  readonly expiresAt: number;
}

function newToken(): string {
  return randomBytes(32).toString('base64url');
}

export class Sessions {
  readonly #users: () => readonly DashboardUser[];
  readonly #sessions = new Map<string, StoredSession>();
  readonly #inTurn = pLimit(1);

  constructor(users: () => readonly DashboardUser[]) {
    this.#users = users;
  }

  get hasUsers(): boolean {
    return this.#users().length > 0;
  }

  /** Returns the new session's token, or undefined if the name or the password is wrong. */
  async logIn(name: string, password: string): Promise<string | undefined> {
    const user = this.#users().find((each) => each.name === name);
    // One check at a time, because each takes a thread of the pool that the other features need for files and DNS.
    const isRight = await this.#inTurn(() => isPassword(password, user?.password.reveal() ?? DECOY_HASH));
    if (!isRight || user === undefined) return undefined;
    const [oldest] = this.#sessions.keys();
    if (oldest !== undefined && this.#sessions.size >= SESSIONS_MAX) this.#sessions.delete(oldest);
    const token = newToken();
    this.#sessions.set(token, { user, csrfToken: newToken(), expiresAt: Date.now() + SESSION_MS });
    return token;
  }

  logOut(token: string | undefined): void {
    this.#sessions.delete(token ?? '');
  }

  /** A session follows the configuration: it takes the user's current role, and ends if the password changes. */
  visitor(token: string | undefined): Visitor | undefined {
    const session = this.#sessions.get(token ?? '');
    if (session === undefined || Date.now() >= session.expiresAt) return undefined;
    const user = this.#users().find(({ name }) => name === session.user.name);
    if (user === undefined || Buffer.compare(user.password.reveal().key, session.user.password.reveal().key) !== 0)
      return undefined;
    return { user: user.name, role: user.role, csrfToken: session.csrfToken };
  }
}
