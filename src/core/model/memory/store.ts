import type { FailsafeMembers, MemberData } from '../cluster.ts';

/** What was last read from and written to etcd. */
export interface StoreMemory {
  /** Since when etcd has been unreachable. */
  readonly silentSinceMs: number | undefined;
  /** The newest term record, and when it was first seen. A term may begin and end while etcd is unreachable. */
  readonly termSeen: { readonly revision: number; readonly sinceMs: number } | undefined;
  /** /failsafe as last read, and every member that it may list after a write with an unknown outcome. */
  readonly failsafe: { readonly stored: FailsafeMembers | undefined; readonly asked: FailsafeMembers };
  readonly published: { readonly data: MemberData; readonly atMs: number } | undefined;
}

export const INITIAL_STORE_MEMORY: StoreMemory = {
  silentSinceMs: undefined,
  termSeen: undefined,
  failsafe: { stored: undefined, asked: {} },
  published: undefined,
};
