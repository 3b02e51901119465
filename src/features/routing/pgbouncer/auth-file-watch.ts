// PgBouncer rereads its auth_file at a reload, and may keep its connections. A wrong password in it would show only an hour later.
import { stat } from 'node:fs/promises';
import { PROBE_NAME } from '../../../config/features/probe.ts';
import type { AdminConsole } from './console.ts';

const INTERVAL_MS = 10_000;
/** The console does not show a reload, so one is expected for this long after the file has changed. */
const RELOAD_WAIT_MS = 600_000;

export class AuthFileWatch {
  #file: { readonly admin: AdminConsole; readonly path: string } | undefined;
  #changedMs: number | undefined;
  #checkedMs = -Infinity;
  #reconnectUntilMs = -Infinity;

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
    if (changedMs === undefined) return;
    if (changedMs !== (this.#changedMs ?? changedMs)) this.#reconnectUntilMs = nowMs + RELOAD_WAIT_MS;
    this.#changedMs = changedMs;
    if (nowMs > this.#reconnectUntilMs) return;
    if ((await admin.query('SHOW DATABASES')).some(({ name }) => name === PROBE_NAME))
      await admin.query(`RECONNECT ${PROBE_NAME}`);
  }
}
