// Silent damage to WAL and to table pages. This works in any lab cluster, with or without loop disks.
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import type { Member } from '../../src/local/cluster/member.ts';

/** A byte in a data directory. It is at the same place on every member that has it. */
export interface BytePlace {
  /** Relative to the data directory. */
  readonly file: string;
  readonly offset: number;
}

const PAGE_BYTES = 8_192;

/** Commits a WAL record that changes no table. Returns a byte inside it, and the LSN of its end. */
export async function writeWalRecord(primary: Member): Promise<BytePlace & { readonly endLsn: string }> {
  const [record] = await primary.sql(`select pg_logical_emit_message(true, 'lab', repeat('x', 400)) as lsn`);
  const endLsn = String(record?.['lsn']);
  const [high = 0n, low = 0n] = endLsn.split('/').map((half) => BigInt(`0x${half}`));
  // The last of 64 aligned bytes is never in a page header, which the record's checksum does not cover.
  const inside = (((high << 32n) + low - 200n) | 63n).toString(16).padStart(16, '0');
  const lsn = `${inside.slice(0, 8)}/${inside.slice(8)}`;
  const [row] = await primary.sql('select * from pg_walfile_name_offset($1)', [lsn]);
  return { file: join('pg_wal', String(row?.['file_name'])), offset: Number(row?.['file_offset']), endLsn };
}

/** A byte in a page of a table. PostgreSQL notices damage only when it next reads the page from disk. */
export async function tablePage(member: Member, table: string, page = 0): Promise<BytePlace> {
  const [row] = await member.sql('select pg_relation_filepath($1) as file', [table]);
  return { file: String(row?.['file']), offset: (page + 1) * PAGE_BYTES - 1 };
}

/** Inverts one bit durably. A running primary rewrites its current WAL page, so let it pass that page first. */
export async function flipBit(member: Pick<Member, 'dataDir'>, { file, offset }: BytePlace): Promise<void> {
  const handle = await open(join(member.dataDir, file), 'r+');
  try {
    const { bytesRead, buffer } = await handle.read(Buffer.alloc(1), 0, 1, offset);
    if (bytesRead === 0) throw new Error(`${file} in ${member.dataDir} ends before byte ${offset}`);
    await handle.write(Buffer.of(buffer.readUInt8() ^ 0x10), 0, 1, offset);
    await handle.sync();
  } finally {
    await handle.close();
  }
}
