// The clients of a measurement. The racing one follows the primary. A patient one on each member shows when that member
// accepts writes.
import type { Member } from '../../src/local/cluster/member.ts';
import { Ledger, type LedgerEntry } from '../../src/local/writer/ledger.ts';
import { RowWriter } from '../../src/local/writer/row-writer.ts';
import type { SqlTarget } from '../../src/local/writer/session.ts';
import { BENCH_USER } from '../cluster.ts';
import { PooledWriter } from './pooled-writer.ts';

export class Writers {
  readonly ledger = new Ledger();
  readonly #racing: RowWriter;
  readonly #all: readonly RowWriter[];

  /** With `pool`, the racing client connects through PgBouncer. */
  constructor(members: readonly Member[], pool?: SqlTarget) {
    const shared = { table: { name: 'bench', column: 'id' }, ledger: this.ledger };
    // The racing client uses the cluster's network, so a cut affects it. The patient ones bypass it.
    const targets = members.map(({ target, host }) => ({ ...target, user: BENCH_USER, host: host.address }));
    this.#racing =
      pool === undefined
        ? new RowWriter({ ...shared, targets, label: 'racing', timeoutMs: 1_000 })
        : new PooledWriter(pool, members, { ...shared, label: 'racing' });
    const patient = members.map(
      ({ target }) =>
        new RowWriter({ ...shared, targets: [{ ...target, user: BENCH_USER }], label: 'patient', intervalMs: 50 }),
    );
    this.#all = [this.#racing, ...patient];
  }

  async start(primary: Member): Promise<void> {
    const roles = await primary.sql('select from pg_roles where rolname = $1', [BENCH_USER]);
    if (roles.length === 0) await primary.sql(`create role ${BENCH_USER} login`);
    await primary.sql('drop table if exists bench; create table bench (id bigint primary key)');
    await primary.sql(`alter table bench owner to ${BENCH_USER}`);
    for (const writer of this.#all) writer.start();
    await this.acked(({ by }) => by === 'racing', 30_000);
  }

  async stop(): Promise<void> {
    await Promise.all(this.#all.map((writer) => writer.stop()));
  }

  /** Waits until any client gets a matching acknowledgement for a row that is sent after this call. */
  acked(matches: (entry: LedgerEntry) => boolean, withinMs: number): Promise<void> {
    return this.#racing.acknowledges(withinMs, matches);
  }
}
