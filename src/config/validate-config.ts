import { checkEnvironment, type UnfinishedMark } from './checks/check-environment.ts';
import type { Environment } from './sources/environment.ts';
import type { Finding } from './finding.ts';
import { errorsFirst, type Loaded, loadAtStart } from './load.ts';
import type { LocalConfig } from './local-config.ts';

export interface ValidateArguments {
  readonly paths: readonly string[];
  readonly env: Environment;
  /** Also report unknown keys, and unreachable addresses, files and programs, as errors. */
  readonly isStrict: boolean;
  /** Do not check whether the ports are free. */
  readonly ignoresPorts: boolean;
}

/** Checks a configuration and this host, and returns all findings, errors first. Starts and changes nothing. */
export async function validateConfig(
  args: ValidateArguments,
  readMark?: (config: LocalConfig) => Promise<UnfinishedMark>,
): Promise<Loaded> {
  const loaded = await loadAtStart(args.paths, args.env);
  const { config, findings, place } = loaded;
  const mark = config && (await readMark?.(config));
  const observed = config === undefined ? [] : await checkEnvironment(config, { ...args, place, mark });
  const all = [...observed, ...findings].map((found): Finding =>
    found.isTolerated || (args.isStrict && (found.kind === 'unknownKey' || found.kind === 'unknownSecurityKey'))
      ? { ...found, severity: 'error' }
      : found,
  );
  return { ...loaded, findings: errorsFirst(all) };
}
