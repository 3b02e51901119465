// Reads the untranslated log of a server that recovers a copy.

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
