// A command's first read of a cluster, which tells a mistyped name from an outage.
import { type Problem, formatProblem } from '../../errors/problem.ts';
import type { ClusterReading, Session } from '../session.ts';
import { CTL_ERRORS } from '../../errors/ctl.ts';
import { Refusal } from '../../system/refusal.ts';

const NAMES_SHOWN_MAX = 20;

export async function noSuchCluster(cluster: string, { dcs }: Pick<Session, 'dcs'>): Promise<Problem> {
  const names = await dcs.clusters();
  if (names === undefined) return CTL_ERRORS.noSuchCluster({ cluster, clusters: 'unknown (etcd did not list them)' });
  const more = names.length > NAMES_SHOWN_MAX ? ` and ${names.length - NAMES_SHOWN_MAX} more` : '';
  return CTL_ERRORS.noSuchCluster({ cluster, clusters: (names.slice(0, NAMES_SHOWN_MAX).join(', ') || 'none') + more });
}

/** Throws Refusal if the cluster does not exist. */
export async function readExisting(cluster: string, session: Session): Promise<ClusterReading> {
  const reading = await session.dcs.read(cluster);
  if (reading.isAbsent === true) throw new Refusal(await noSuchCluster(cluster, session));
  return reading;
}

/** For commands that exit with 0 on an unknown cluster, as patronictl does: prints the error and returns the empty cluster. */
export async function readOrWarn(cluster: string, session: Session): Promise<ClusterReading> {
  const reading = await session.dcs.read(cluster);
  if (reading.isAbsent === true) session.terminal.talk(formatProblem(await noSuchCluster(cluster, session)));
  return reading;
}
