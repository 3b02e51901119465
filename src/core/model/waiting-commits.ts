const WAITING: ReadonlySet<string> = new Set(['remote_write', 'on', 'remote_apply']);

/** Whether a commit waits until a standby has it, at this value of `synchronous_commit`. */
export function waitsForStandby(synchronousCommit: string | undefined): boolean {
  return synchronousCommit !== undefined && WAITING.has(synchronousCommit);
}
