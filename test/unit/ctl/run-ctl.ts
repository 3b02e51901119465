import type { ApiReply } from '../../../src/api/client.ts';
import { exitCodeOf } from '../../../src/cli/run.ts';
import { ctlProgram } from '../../../src/cli/program.ts';
import type { GlobalOptions } from '../../../src/ctl/command-definition.ts';
import { aSession, BATMAN, type FakeSession, type Scenario } from './a-session.ts';

interface Ran {
  readonly code: number;
  readonly session: FakeSession;
  readonly opened: GlobalOptions | undefined;
}

export async function runCtl(argv: readonly string[], scenario: Scenario = {}, name?: string): Promise<Ran> {
  const session = aSession({ clusters: { batman: BATMAN }, scope: 'batman', ...scenario });
  let opened: GlobalOptions | undefined;
  let code = -1;
  const program = ctlProgram(
    {
      terminal: session.terminal,
      ownVersion: () => '1.2.3',
      open(options) {
        opened = options;
        return Promise.resolve(session);
      },
      done(exitCode) {
        code = exitCode;
      },
    },
    name,
  );
  try {
    await program.parseAsync([...argv], { from: 'user' });
  } catch (error) {
    code = exitCodeOf(error, session.terminal);
  }
  return { code, session, opened };
}

/** A member's answer to a request whose task has succeeded at once. */
export function finishedTask(feature: string, result: object): ApiReply {
  const task = { version: 1, id: 'a', kind: 'work', member: 'pg1', started_at: '2030-01-01T00:00:00Z' };
  return { kind: 'answered', status: 202, feature, body: JSON.stringify({ ...task, state: 'succeeded', result }) };
}
