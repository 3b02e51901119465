import { checkEnvironment } from './checks/check-environment.ts';
import type { Environment } from './sources/environment.ts';
import type { Finding } from './finding.ts';
import { errorsFirst, type Loaded, loadAtStart } from './load.ts';
import { UNKNOWN_SECURITY_KEY } from './review/security-keys.ts';
import { UNKNOWN_KEY } from './review/suggested-key.ts';

export interface ValidateArguments {
  readonly paths: readonly string[];
  readonly env: Environment;
  /** What cannot be reached from here is an error too, and so is a key that nobody knows. */
  readonly isStrict: boolean;
  /** Do not look whether the ports are free. */
  readonly ignoresPorts: boolean;
}

/** Everything there is to say about a configuration and the machine it is on, errors first. Starts and changes nothing. */
export async function validateConfig(args: ValidateArguments): Promise<Loaded> {
  const loaded = await loadAtStart(args.paths, args.env);
  const { config, findings, place } = loaded;
  const observed = config === undefined ? [] : await checkEnvironment(config, { ...args, place });
  const all = [...observed, ...findings].map((found): Finding =>
    found.isTolerated || (args.isStrict && [UNKNOWN_KEY, UNKNOWN_SECURITY_KEY].includes(found.reason))
      ? { ...found, severity: 'error' }
      : found,
  );
  return { ...loaded, findings: errorsFirst(all) };
}
