// Changes the WAL files of a machine.
import type { Machine } from '../../../lab/machines/machine.ts';
import { lsnFromText } from '../../../src/core/model/lsn.ts';
import { segmentName } from '../../../src/postgres/access/formats/wal-segments.ts';
import { DATA_DIR } from './lost-machines.ts';

const SEGMENT_BYTES = 16n * 2n ** 20n;

export function sqlOn(machine: Machine, sql: string): Promise<string> {
  return machine.run('cd /; runuser -u postgres -- psql -XAtq -v ON_ERROR_STOP=1', sql);
}

/** Adds unused segments until the directory lists one of them first. pg_waldump takes the segment size from that one. */
export async function addZeroSegment(machine: Machine): Promise<void> {
  await machine.run(`cd ${DATA_DIR}/pg_wal
    for n in $(seq 256 999); do
      name=$(printf '00000001%08X00000000' $n); runuser -u postgres -- truncate -s ${SEGMENT_BYTES} $name
      [ "$(ls -U | grep -Ex '[0-9A-F]{24}' | sed -n 1p)" != $name ] || exit 0; rm $name
    done; exit 1`);
}

/** Overwrites the record at an LSN on the newest timeline. Returns a function that puts the segment back. */
export async function damageRecord(machine: Machine, lsn: string): Promise<() => Promise<string>> {
  const at = lsnFromText(lsn) ?? 0n;
  const path = await machine.run(`ls ${DATA_DIR}/pg_wal/*${segmentName(1, at, SEGMENT_BYTES).slice(8)} | tail -n 1`);
  await machine.run(
    `cp ${path} intact; dd if=/dev/zero of=${path} bs=1 count=64 seek=${at % SEGMENT_BYTES} conv=notrunc`,
  );
  return () => machine.run(`dd if=intact of=${path} bs=1M conv=notrunc`);
}
