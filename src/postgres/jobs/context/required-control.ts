import { POSTGRES_ERRORS } from '../../../errors/postgres.ts';
import { JobFailure } from '../../access/base/job-failure.ts';
import type { ControlFile } from '../../access/formats/control-data.ts';
import type { JobContext } from './job-context.ts';

/** The current pg_control of the data directory. Fails the job if it cannot be read. */
export async function requiredControl({ directory, binaries, deadline }: JobContext): Promise<ControlFile> {
  const file = await directory.control(binaries.dir, 0, deadline);
  if (file.kind === 'failed') throw new JobFailure(POSTGRES_ERRORS.controlFileUnreadable({ detail: file.why }));
  return file.value;
}
