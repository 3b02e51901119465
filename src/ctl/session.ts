import type { Client, ClusterReading } from '../client/client.ts';
import { noSuchCluster } from '../client/read-cluster.ts';
import { formatProblem } from '../errors/problem.ts';
import type { Terminal } from './terminal/terminal.ts';

/** The dependencies of every command. */
export interface Session extends Client {
  readonly terminal: Terminal;
  /** False only for patronictl, which exits with 0 after a refusal, as Patroni's does. */
  readonly isStrict: boolean;
  /** Patroni's program exits with 1 if the cluster is already in the requested state. `--strict-exit` does not change that. */
  readonly isPatronictl?: boolean;
  /** Whether a member has refused a request for lack of the default login. */
  readonly lacksLogin?: () => boolean;
}

/**
 * The exit code of a command that did not do what was asked, where Patroni exits with 0. Patroni has no default login, so no script
 * expects 0 without it.
 */
export function refusedExit({ isStrict, lacksLogin }: Session): number {
  return isStrict || lacksLogin?.() === true ? 1 : 0;
}

/** The exit code of a command that has shown a cluster, which may not exist. */
export function exitAfterReading({ isAbsent }: { readonly isAbsent?: boolean | undefined }, session: Session): number {
  return isAbsent === true ? refusedExit(session) : 0;
}

/** For commands that go on with an unknown cluster, as patronictl does: prints the error and returns the empty cluster. */
export async function readOrWarn(cluster: string, session: Session): Promise<ClusterReading> {
  const reading = await session.dcs.read(cluster);
  if (reading.isAbsent === true) session.terminal.talk(formatProblem(await noSuchCluster(cluster, session)));
  return reading;
}
