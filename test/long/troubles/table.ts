// Runs operations against troubles, and checks the same contract in every cell:
// - The operation finishes, or it stops and names the cause. Once the trouble is over, its advice finishes it.
// - No acknowledged commit is lost, and a troubled spare does not become the primary.
// - No client waits 5 s longer than for the trouble alone.
import { inspect } from 'node:util';
import { afterAll, beforeEach, describe, expect, test } from 'vitest';
import { LOST_COMMIT } from '../../support/violations.ts';
import type { Rig, Roles } from './rig.ts';
import type { Trouble } from './troubles.ts';

export interface Operation {
  readonly name: string;
  /** It may stop because of a troubled spare. The other operations have to finish without the spare. */
  readonly needsSpare: boolean;
  prepare(roles: Roles): Promise<Attempt>;
}

export interface Attempt {
  /** Returns what the operator reads if it stops, or undefined if it reports success. */
  run(namesCause: (message: string) => boolean): Promise<string | undefined>;
  /** Waits for the moment at which the primary dies. */
  midway(): Promise<void>;
  /** Does what the message advises. */
  recover(message: string): Promise<void>;
  /** Checks that the operation has had its effect, given the roles afterwards. */
  verify(roles: Roles): Promise<void>;
}

const EXTRA_WAIT_MS = 5_000;
const CELL_MS = 400_000;

function trace(step: string): void {
  if (process.env['KORNAK_TEST_VERBOSE'] !== undefined) process.stderr.write(`${new Date().toISOString()} ${step}\n`);
}

/** One trouble on one cluster. */
class Column {
  readonly #rig: Rig;
  readonly #trouble: Trouble;
  /** The roles with which the trouble began, while it lasts. */
  #active: Roles | undefined;
  #aloneMs: number | undefined;

  constructor(rig: Rig, trouble: Trouble) {
    this.#rig = rig;
    this.#trouble = trouble;
  }

  async checkCell(operation: Operation): Promise<void> {
    const { name, timing, victim, cause } = this.#trouble;
    if (timing === 'midway' && this.#aloneMs === undefined) await this.#measureAlone();
    const roles = await this.#settle();
    const attempt = await operation.prepare(roles);
    const namesCause = (text: string): boolean =>
      text.split('\n').some((line) => cause.test(line) && (victim === undefined || line.includes(roles[victim].name)));
    if (timing !== 'midway' && this.#active === undefined)
      this.#aloneMs = await this.#measure(roles, () => this.#begin(roles));

    let message: string | undefined;
    const startMs = performance.now();
    const waitMs = await this.#measure(roles, async () => {
      trace(`${operation.name}, with the primary on ${roles.primary.name} and the spare on ${roles.spare.name}`);
      const strike = timing === 'midway' ? attempt.midway().then(() => this.#begin(roles)) : undefined;
      [message] = await Promise.all([attempt.run(namesCause), strike]);
    });
    const outcome = `${message === undefined ? 'finished' : 'stopped'} in ${Math.round(performance.now() - startMs)} ms`;
    console.log(
      `${operation.name}, ${name}: ${outcome}; wait ${waitMs} ms, alone ${this.#aloneMs} ms\n${message ?? ''}`,
    );
    const limitMs = (this.#aloneMs ?? 0) + EXTRA_WAIT_MS;
    expect.soft(waitMs, 'the longest wait for a commit').toBeLessThan(limitMs);

    const laterMs = await this.#measure(roles, async () => {
      if (timing !== 'held' || message !== undefined) await this.end();
      if (message === undefined) return;
      expect.soft(namesCause(message), `this names the cause: ${message}`).toBe(true);
      expect.soft(operation.needsSpare || victim !== 'spare', `it may stop: ${message}`).toBe(true);
      await attempt.recover(message);
    });
    expect.soft(laterMs, 'the longest wait for a commit after the trouble').toBeLessThan(limitMs);
    const after = await this.#settle();
    expect(await this.#rig.lost(after.primary), LOST_COMMIT).toEqual([]);
    if (victim === 'spare' && message === undefined) expect(after.primary.name).not.toBe(roles.spare.name);
    await attempt.verify(after);
  }

  async end(): Promise<void> {
    trace('the trouble ends');
    if (this.#active !== undefined) await this.#trouble.end(this.#active);
    this.#active = undefined;
    await this.#settle();
  }

  async #begin(roles: Roles): Promise<void> {
    trace(this.#trouble.name);
    this.#active = roles;
    await this.#trouble.begin(roles);
  }

  async #measureAlone(): Promise<void> {
    const roles = await this.#settle();
    this.#aloneMs = await this.#measure(roles, () => this.#begin(roles));
    await this.end();
  }

  #settle(): Promise<Roles> {
    trace('waiting for the cluster');
    return this.#rig.settle(this.#active?.spare);
  }

  #measure(roles: Roles, work: () => Promise<unknown>): Promise<number> {
    const { victim = 'spare' } = this.#trouble;
    return this.#rig.longestWaitMs(
      this.#rig.nodes.filter((node) => node !== roles[victim]),
      work,
    );
  }
}

/** The cells share a cluster. If it does not recover from a failed cell, the next gets a new one. Each cell can also run alone. */
export function describeTable(
  createRig: () => Promise<Rig>,
  operations: readonly Operation[],
  troubles: readonly Trouble[],
): void {
  let rig: Rig | undefined;
  let last: { readonly trouble: Trouble; readonly column: Column } | undefined;

  async function discard(): Promise<void> {
    await rig?.remove();
    rig = undefined;
    last = undefined;
  }

  async function columnFor(trouble: Trouble): Promise<Column> {
    if (rig === undefined) {
      rig = await createRig();
      await rig.createTables();
    }
    if (last?.trouble !== trouble) {
      await last?.column.end();
      last = { trouble, column: new Column(rig, trouble) };
    }
    return last.column;
  }

  afterAll(discard);
  for (const trouble of troubles)
    describe(trouble.name, () => {
      let column: Column;
      beforeEach(async () => void (column = await columnFor(trouble)));
      for (const operation of operations)
        test(operation.name, { timeout: CELL_MS }, () =>
          column.checkCell(operation).catch(async (error: unknown) => {
            trace(inspect(error));
            await column.end().catch(discard);
            throw error;
          }),
        );
    });
}
