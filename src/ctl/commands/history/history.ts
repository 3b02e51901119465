import { namedCluster } from '../../../client/read-cluster.ts';
import type { Format } from '../../output/format.ts';
import { cell, printedRows } from '../../output/print-rows.ts';
import { exitAfterReading, type Session, readOrWarn } from '../../session.ts';

export interface HistoryOptions {
  readonly cluster: string | undefined;
  readonly format: Format;
}

/** Shows each timeline switch with its reason and the new leader. */
export async function history({ cluster, format }: HistoryOptions, session: Session): Promise<number> {
  const reading = await readOrWarn(namedCluster(cluster, session), session);
  const rows = (reading.view.history.value ?? []).map(({ timeline, lsn, reason, at, newLeader }) => [
    cell(timeline),
    { ...cell(lsn.toString()), data: lsn },
    cell(reason),
    cell(at ?? ''),
    cell(newLeader ?? ''),
  ]);
  const columns = [
    { title: 'TL', isRight: true },
    { title: 'LSN', isRight: true },
    { title: 'Reason' },
    { title: 'Timestamp' },
    { title: 'New Leader' },
  ];
  session.terminal.out(printedRows(format, { columns, rows }));
  return exitAfterReading(reading, session);
}
