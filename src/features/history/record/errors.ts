// Counts the errors in PostgreSQL's log. No statistics view has them, and a refused login leaves no other trace.
// No text is kept: a logged statement may never have been parsed, so a value in it can look like a name.
import { join } from 'node:path';
import { collectorFile, LogTail } from '../../../postgres/access/logs/log-files.ts';
import { type LogMessage, messagesIn } from '../../../postgres/access/logs/log-messages.ts';
import type { LocalMember } from '../../feature.ts';
import { errorKindOf } from '../error-kinds.ts';
import type { Series } from '../model.ts';
import { added } from '../series.ts';

const SEVERITIES = new Set(['ERROR', 'FATAL', 'PANIC']);
/** These only follow another error, or are part of normal work. */
const IGNORED =
  /^(current transaction is aborted|canceling autovacuum task)|walreceiver|WAL stream|primary server|(?<!non-)replication/;
const MESSAGE_CHARS = 300;

export class ErrorCounter {
  readonly #member: Pick<LocalMember, 'dataDir' | 'stateDir'>;
  readonly #tail = new LogTail();
  readonly #found: Series[] = [];
  #isReading = false;

  constructor(member: Pick<LocalMember, 'dataDir' | 'stateDir'>) {
    this.#member = member;
  }

  /** Reads in the background, so that sampling never waits for the disk. A log that cannot be read has no errors. */
  read(): void {
    if (this.#isReading) return;
    this.#isReading = true;
    void this.#read().finally(() => (this.#isReading = false));
  }

  /** The errors that were read since the last call. */
  take(): Series {
    return added(this.#found.splice(0));
  }

  async #read(): Promise<void> {
    const { dataDir, stateDir } = this.#member;
    const { path, format } = (await collectorFile(dataDir)) ?? {
      path: join(stateDir, 'postgres.log'),
      format: 'stderr',
    };
    const text = await this.#tail.next(path);
    // A line that starts with a tab continues a message, and must not be taken for a new one.
    this.#found.push(errorsIn(messagesIn(text.replaceAll(/\r?\n\t/g, ' '), format)));
  }
}

/** Their number by kind. */
export function errorsIn(messages: readonly LogMessage[]): Series {
  return added(
    messages.flatMap(({ severity, text }) => {
      const message = text.slice(0, MESSAGE_CHARS);
      const isError = SEVERITIES.has(severity) ? !IGNORED.test(message) : severity === 'LOG' && isCrash(message);
      return isError ? [{ [errorKindOf(message)]: 1 }] : [];
    }),
  );
}

function isCrash(message: string): boolean {
  return !message.startsWith('duration:') && errorKindOf(message) === 'crash';
}
