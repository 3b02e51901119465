import type { Client } from 'pg';
import type { Session } from '../../../../src/local/writer/session.ts';
import { INSERT, MemberWriter } from '../writer.ts';
import { lsnOf, type PlacedRow } from '../checks/async-bound.ts';

const DELETE_EVERY = 7;
const RETURNING =
  'returning pg_current_wal_insert_lsn()::text as lsn, pg_walfile_name(pg_current_wal_insert_lsn()) as segment';

/** Also records each row's WAL position, and deletes one in seven of its own rows again. */
export class DeletingWriter extends MemberWriter {
  /** By row id, in order of acknowledgement. */
  readonly places = new Map<number, PlacedRow>();
  /** Rows whose deletion was acknowledged. */
  readonly deleted: number[] = [];
  /** Rows whose deletion has an unknown outcome. */
  readonly doubtful = new Set<number>();
  readonly #inserted: number[] = [];

  protected override async insert(client: Client, id: number): Promise<void> {
    const values = [id, this.round, this.member.name];
    const [place] = (await client.query<{ lsn: string; segment: string }>(`${INSERT} ${RETURNING}`, values)).rows;
    this.#inserted.push(id);
    if (place !== undefined)
      this.places.set(id, { id, lsn: lsnOf(place.lsn), timeline: Number(`0x${place.segment.slice(0, 8)}`) });
  }

  protected override async step(session: Session): Promise<void> {
    await super.step(session);
    const id = this.#inserted.at(-Math.ceil(DELETE_EVERY / 2));
    if (id === undefined || this.#inserted.length % DELETE_EVERY !== 0) return;
    this.doubtful.add(id);
    await session.client.query('delete from chaos where id = $1', [id]);
    this.doubtful.delete(id);
    this.deleted.push(id);
  }
}
