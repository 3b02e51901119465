import { join } from 'node:path';
import { lsnToText } from '../../../core/model/lsn.ts';
import type { Deadline } from '../../../system/deadline.ts';
import { programFailure, runProgram } from '../../../system/run-program.ts';
import { readControlData } from '../../access/formats/control-data.ts';
import { type PostgresOptions, programIn } from '../../access/base/options.ts';
import type { TablespaceChange } from './inspect-volumes.ts';

/** The last change of each tablespace, by OID, in the WAL that crash recovery will replay on the timeline of its checkpoint. */
export async function tablespaceChanges(
  options: PostgresOptions,
  binDir: string,
  deadline: Deadline,
): Promise<ReadonlyMap<string, TablespaceChange>> {
  const { dataDir, runAs } = options;
  const file = await readControlData(programIn(binDir, 'pg_controldata', options), dataDir, deadline);
  if (file.kind === 'failed' || file.value.control.state.startsWith('shut down')) return new Map();
  const args = [
    `--path=${join(dataDir, 'pg_wal')}`,
    `--timeline=${file.value.control.checkpointTimeline}`,
    `--start=${lsnToText(file.value.control.redoLsn)}`,
    '--rmgr=Tablespace',
  ];
  // It always reports the end of the WAL as an error, so its exit code means nothing.
  const result = await runProgram({ program: programIn(binDir, 'pg_waldump', options), args, runAs, deadline });
  if (result.kind !== 'exited') options.note?.(programFailure('pg_waldump', result), 'WARNING');
  const records = [...result.stdout.matchAll(/^rmgr: Tablespace .*? desc: (CREATE|DROP) (\d+)/gm)];
  return new Map(records.map(([, verb, oid = '']) => [oid, verb === 'DROP' ? 'dropped' : 'created']));
}
