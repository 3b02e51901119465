import type { Client } from 'pg';
import type { Member } from '../../../src/local/cluster/member.ts';
import type { Ledger } from '../../../src/local/writer/ledger.ts';
import { RowWriter } from '../../../src/local/writer/row-writer.ts';

export const CREATE_TABLE = 'create table chaos (id bigint primary key, round int not null, member text not null)';
export const INSERT = 'insert into chaos (id, round, member) values ($1, $2, $3)';

/** Inserts on one member whenever it accepts writes. It has no timeout, so it sees answers that come after a thaw. */
export class MemberWriter extends RowWriter {
  protected readonly member: Member;
  protected readonly round: number;

  constructor(member: Member, round: number, ledger: Ledger) {
    super({ targets: [member.target], table: { name: 'chaos', column: 'id' }, ledger, intervalMs: 5 });
    this.member = member;
    this.round = round;
  }

  protected override async insert(client: Client, id: number): Promise<void> {
    await client.query(INSERT, [id, this.round, this.member.name]);
  }
}
