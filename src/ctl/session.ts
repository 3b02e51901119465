import type { Client, ClusterReading } from '../client/client.ts';
import { noSuchCluster } from '../client/read-cluster.ts';
import { formatProblem } from '../errors/problem.ts';
import type { Terminal } from './terminal/terminal.ts';

/** The dependencies of every command. */
export interface Session extends Client {
  readonly terminal: Terminal;
  /** Exit with 1 instead of 0 if the REST API refuses a request. */
  readonly isStrict: boolean;
  /** Whether a member has refused a request for lack of the default login. */
  readonly lacksLogin?: () => boolean;
}

/** The exit code of a command whose request the REST API refused. Patroni has no default login, so no script expects 0 without it. */
export function refusedExit({ isStrict, lacksLogin }: Session): number {
  return isStrict || lacksLogin?.() === true ? 1 : 0;
}

/** For commands that exit with 0 on an unknown cluster, as patronictl does: prints the error and returns the empty cluster. */
export async function readOrWarn(cluster: string, session: Session): Promise<ClusterReading> {
  const reading = await session.dcs.read(cluster);
  if (reading.isAbsent === true) session.terminal.talk(formatProblem(await noSuchCluster(cluster, session)));
  return reading;
}
