// PgBouncer rereads its auth_file by itself, and keeps its connections. A wrong password in it would show only an hour later.
import { stat } from 'node:fs/promises';
import { PROBE_NAME } from '../../../config/features/probe.ts';
import type { AdminConsole } from './console.ts';

const INTERVAL_MS = 3_000;
/** PgBouncer looks at the file three times a second. */
const REREAD_MS = 1_000;

export class AuthFileWatch {
  #file: { readonly admin: AdminConsole; readonly path: string } | undefined;
  #changedMs: number | undefined;
  #checkedMs = -Infinity;

  /** After a change, only the client probe's database reconnects, so the probe fails before the applications do. */
  async check(admin: AdminConsole, nowMs: number): Promise<void> {
    if (nowMs - this.#checkedMs < INTERVAL_MS) return;
    this.#checkedMs = nowMs;
    if (this.#file?.admin !== admin) {
      const path = (await admin.query('SHOW CONFIG')).find(({ key }) => key === 'auth_file')?.['value'];
      this.#file = { admin, path: typeof path === 'string' ? path : '' };
    }
    // The file may be on another machine, or hidden from this account.
    const changedMs = (await stat(this.#file.path).catch(() => undefined))?.ctimeMs;
    this.#changedMs ??= changedMs;
    if (changedMs === undefined || changedMs === this.#changedMs || Math.abs(Date.now() - changedMs) < REREAD_MS)
      return;
    if ((await admin.query('SHOW DATABASES')).some(({ name }) => name === PROBE_NAME))
      await admin.query(`RECONNECT ${PROBE_NAME}`);
    this.#changedMs = changedMs;
  }
}
