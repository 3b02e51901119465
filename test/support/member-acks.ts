import { Ledger } from '../../src/local/writer/ledger.ts';
import { RowWriter } from '../../src/local/writer/row-writer.ts';
import type { TestMember } from './kornak-cluster.ts';

/** Inserts into `acks` on one member whenever it accepts writes, which reveals two primaries at the same time. */
export class MemberAcks extends RowWriter {
  readonly member: TestMember;

  /** `nextId` is shared between the writers of a cluster. */
  constructor(member: TestMember, nextId: () => number) {
    const ledger = new Ledger({ nextId });
    super({ targets: [member.target], table: { name: 'acks', column: 'id' }, ledger, timeoutMs: 1_000 });
    this.member = member;
  }

  get ids(): readonly number[] {
    return this.ledger.entries.map(({ id }) => id);
  }

  get times(): readonly { readonly sentMs: number; readonly ackedMs: number }[] {
    return this.ledger.entries.map(({ sentMs, atMs }) => ({ sentMs, ackedMs: atMs }));
  }
}
