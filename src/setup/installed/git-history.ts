import { createHash } from 'node:crypto';
import { dirname } from 'node:path';
import { deadlineIn } from '../../system/deadline.ts';
import { PROCESS_CLOCK } from '../../system/process-clock.ts';
import { runProgram } from '../../system/run-program.ts';

const GIT_MS = 10_000;

/** Whether the branch that `file` is checked out from has ever had this text. False without git or a repository. */
export async function wasCommitted(file: string, text: string): Promise<boolean> {
  const blob = createHash('sha1')
    .update(`blob ${Buffer.byteLength(text)}\0${text}`)
    .digest('hex');
  const args = ['-C', dirname(file), 'log', '-1', '-m', '--no-patch', '--format=%H', `--find-object=${blob}`];
  const deadline = deadlineIn(PROCESS_CLOCK, GIT_MS);
  const result = await runProgram({ program: 'git', args, runAs: undefined, inherits: true, deadline });
  return result.code === 0 && result.stdout.trim() !== '';
}
