import type { Member } from '../../../core/model/cluster.ts';
import { namedCluster, readExisting } from '../../../client/read-cluster.ts';
import type { Session } from '../../../ctl/session.ts';
import type { Terminal } from '../../../ctl/terminal/terminal.ts';
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import type { Problem } from '../../../errors/problem.ts';
import { Refusal } from '../../../system/refusal.ts';

export async function leaderOf(named: string | undefined, session: Session): Promise<Member> {
  const cluster = namedCluster(named, session);
  const { view } = await readExisting(cluster, session);
  const leader = view.members.find(({ name }) => name === view.leader?.name);
  if (leader === undefined) throw new Refusal(BACKUP_ERRORS.noLeader({ cluster }));
  return leader;
}

export function failureJson({ message, code, hint }: Problem): object {
  return { ok: false, error: message, code, hint };
}

/** With `--json`, a failure also prints an object. The error still reaches stderr and sets the exit code. */
export async function reportingFailure(
  terminal: Terminal,
  isJson: boolean,
  work: () => Promise<number>,
): Promise<number> {
  try {
    return await work();
  } catch (error) {
    if (!(error instanceof KornakError)) throw error;
    if (isJson) terminal.out(JSON.stringify(failureJson(error.problem)));
    throw error;
  }
}

type Run<Flags> = (cluster: string | undefined, flags: Flags, session: Session) => Promise<number>;

/** A command that reports its failure in the same way. */
export function withJsonFailure<Flags extends { readonly json?: boolean }>(run: Run<Flags>): Run<Flags> {
  return (cluster, flags, session) =>
    reportingFailure(session.terminal, flags.json === true, () => run(cluster, flags, session));
}

/** `2024-01-16 12:00:00+00`, which `kornakctl restore --to-time` accepts. */
export function timeToText(iso: string): string {
  return `${iso.slice(0, 19).replace('T', ' ')}+00`;
}
