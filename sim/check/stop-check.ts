import { decodeRestore } from '../../src/core/layout/restore-key.ts';
import { formerSystemIds, type RestoreRun } from '../../src/core/model/restore.ts';
import { contains, type WalEnd } from '../database/wal.ts';
import type { PgHost } from '../database/world.ts';

/** Checks I10: a cluster that an operation has stopped accepts no write, and after a commit only the new data does. */
export class StopCheck {
  /** The system identifiers of data that another cluster's backup has replaced. */
  formerSystemIds: readonly string[] = [];
  private run: RestoreRun | undefined;
  private committed: WalEnd | undefined;

  /** Takes each new value of `kornak/restore`. Returns the host whose data it commits, if any. */
  note(value: string, hosts: ReadonlyMap<string, PgHost>): PgHost | undefined {
    const before = this.run;
    const record = decodeRestore(value).value;
    this.run = record?.run;
    this.formerSystemIds = formerSystemIds(record?.restored);
    const host =
      this.run?.phase === 'starting' && before?.phase !== 'starting' ? hosts.get(this.run.member) : undefined;
    this.committed = host?.disk.files?.log ?? this.committed;
    return host;
  }

  whyNoWrite({ disk }: PgHost): string | undefined {
    if (this.run?.phase === 'switching') return `while ${this.run.member} has the cluster stopped`;
    const isReplaced = this.committed && disk.files && !contains(disk.files.log, this.committed);
    return isReplaced === true ? 'on data that a restore has replaced' : undefined;
  }
}
