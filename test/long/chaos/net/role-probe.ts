import { setTimeout as sleep } from 'node:timers/promises';
import { ClientLoop } from '../../../../src/local/writer/client-loop.ts';
import { acceptsWrites, openSession, type Session, type SqlTarget } from '../../../../src/local/writer/session.ts';
import type { RoleSample } from '../checks/two-primaries.ts';

const EVERY_MS = 100;

/** Asks one member every 100 ms whether it accepts writes. */
export class RoleProbe extends ClientLoop {
  readonly samples: RoleSample[] = [];
  readonly #target: SqlTarget;

  constructor(target: SqlTarget) {
    super();
    this.#target = target;
  }

  protected connect(): Promise<Session | undefined> {
    return openSession(this.#target);
  }

  protected async step({ client }: Session): Promise<void> {
    const askedMs = performance.now();
    const accepts = await acceptsWrites(client);
    this.samples.push({ member: this.#target.name, askedMs, answeredMs: performance.now(), accepts });
    await sleep(Math.max(0, askedMs + EVERY_MS - performance.now()));
  }
}
