// The steps that only a recovery has. A plan shows their titles, and never their scripts.

interface Script {
  readonly title: string;
  readonly script: string;
}

export type RecoverAction =
  | (Script & { readonly kind: 'runScript'; readonly timeoutMs?: number })
  /** Unlike waitMember, this needs a server that has finished its promotion. */
  | { readonly kind: 'waitPrimary' };

export interface SetAsideAction {
  readonly kind: 'setAside';
  readonly dataDir: string;
  readonly suffix: string;
  /** Of the user postgres. */
  readonly uid: number;
}

const titleOf = ({ title }: Script): string => title;

export const RECOVER_TITLES = {
  runScript: titleOf,
  waitPrimary: () => 'wait until it accepts read-write sessions',
  setAside: ({ dataDir, suffix }: SetAsideAction) => `move its database to ${dataDir}${suffix}`,
};
