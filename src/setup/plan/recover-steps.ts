// The steps that only a recovery has. A plan shows their titles, and never their scripts.
import type { Unit } from '../render/layout.ts';

interface Script {
  readonly title: string;
  readonly script: string;
}

export type RecoverAction =
  | (Script & { readonly kind: 'runScript'; readonly timeoutMs?: number })
  /** Repeats the script until it succeeds. A failure shows the log of `unit`. */
  | (Script & { readonly kind: 'waitScript'; readonly timeoutMs: number; readonly unit: Unit });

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
  waitScript: titleOf,
  setAside: ({ dataDir, suffix }: SetAsideAction) => `move its database to ${dataDir}${suffix}`,
};
