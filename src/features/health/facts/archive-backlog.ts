// What has become of the WAL that this member had not archived when it stopped being the primary.
import { z } from 'zod';
import type { Shape } from '../../../client/endpoint.ts';
import { readBacklog, WAL_FILES, walFilesOf } from '../../../postgres/wal/backlog-record.ts';

export const BACKLOG_FACTS = z.object({
  failing: WAL_FILES.extend({ reason: z.string() }).optional(),
  /** In the last day. */
  lost: WAL_FILES.extend({ at_ms: z.number() }).optional(),
});

export async function backlogFacts(stateDir: string): Promise<Shape<typeof BACKLOG_FACTS>> {
  const { waiting, failure: reason, lost } = await readBacklog(stateDir);
  return { lost, failing: reason === undefined ? undefined : { ...walFilesOf(waiting.map(([name]) => name)), reason } };
}
