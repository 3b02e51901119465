// Reads the untranslated log of a server that recovers a copy.
import { type Lsn, lsnFromText } from '../../../core/model/lsn.ts';
import type { Tablespace } from '../plan/catalog.ts';

export interface TablespaceCreation extends Tablespace {
  /** The start of its WAL record. */
  readonly lsn: Lsn;
}

/** PostgreSQL's and pgBackRest's reports of files with wrong contents. */
const DAMAGE =
  /could not (locate|find) (a valid|required|redo)|WAL ends before (end of online backup|consistent)|invalid page|invalid data in file|incorrect checksum|has wrong (magic|checksum|size)|(Checksum|Format)Error|(zst|lz4|zlib threw) error/;

/** The creation of a tablespace at which the server exited. */
export function tablespaceCreationIn(log: string): TablespaceCreation | undefined {
  const [, at = '', oid = '', path = ''] = /WAL redo at (\S+) for Tablespace\/CREATE: (\d+) "(\/.*)"$/m.exec(log) ?? [];
  const lsn = lsnFromText(at);
  return lsn === undefined ? undefined : { lsn, oid, path };
}

/** The WAL has records that only an extension can replay. */
export function needsLibraries(log: string): boolean {
  return /resource manager with ID \d+ not registered/.test(log);
}

/** The kernel does not grant the shared buffers, or max_wal_size is too low for the size of a segment. */
export function refusesSizes(log: string): boolean {
  return /could not (map anonymous|create) shared memory|max_wal_size"? must be at least/.test(log);
}

export function showsDamage(log: string): boolean {
  return DAMAGE.test(log);
}

/** A postmaster that was killed logs nothing. */
export function wasStopped(log: string): boolean {
  const isSignalled = /terminated by signal (?:9|15)\b|received \w+ shutdown request/.test(log);
  return isSignalled || !/(FATAL|PANIC): +(?! |the database system is)|terminated by signal/.test(log);
}

/** PostgreSQL's own statement of where recovery stopped, such as `before commit of transaction 742, time …`. */
export function stopPointIn(log: string): string | undefined {
  return /LOG: {2}recovery stopping (.+)/.exec(log)?.[1];
}

/** The target is not in the WAL that follows this backup. */
export function isTargetMissed(log: string): boolean {
  return /recovery ended before configured recovery target|stop point is before consistent recovery point/.test(log);
}

/** Why the server exited, with the time of the last commit that it replayed. */
export function failureIn(log: string): string {
  const errors = [...log.matchAll(/(?:FATAL|PANIC|ERROR): +(?:\[\d+\]: )?(.+)/g)]
    .map(([, text = '']) => text)
    .filter((text) => !text.startsWith('the database system is'));
  const damage = /LOG: {2}((?:invalid magic|incorrect resource manager|WAL file is from different).+)/.exec(log)?.[1];
  const lastCommit = /last completed transaction was at log time (.+)/.exec(log)?.[1];
  return [
    ...(errors.length === 0 ? ['PostgreSQL exited'] : new Set(errors.slice(-3))),
    ...(damage === undefined ? [] : [damage]),
    ...(lastCommit === undefined ? [] : [`the last commit in the WAL is at ${lastCommit}`]),
  ].join('; ');
}
