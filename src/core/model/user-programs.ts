/** A program that fills an empty data directory with a copy of the cluster. */
export interface ReplicaMethod {
  readonly name: string;
  readonly words: readonly string[];
  /** The other keys of its configuration section, as arguments. */
  readonly extras: readonly string[];
  /** Also pass the scope, role, data directory and source as arguments. */
  readonly withParams: boolean;
  /** It needs no member to copy from. */
  readonly needsNoLeader: boolean;
  /** `keep_data`: the data directory is not emptied before the program runs, or after it fails. */
  readonly keepsData?: true;
}

/** A program that creates the cluster instead of initdb. */
export interface BootstrapMethod {
  readonly name: string;
  readonly words: readonly string[];
  readonly extras: readonly string[];
  readonly withParams: boolean;
  /** Keep the recovery settings that the program wrote. */
  readonly keepsRecoveryConf: boolean;
  /** Recovery settings for the first start; undefined: none. */
  readonly recoveryConf: Readonly<Record<string, string>> | undefined;
}
