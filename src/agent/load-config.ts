import { type Finding, formatFinding } from '../config/finding.ts';
import { loadAtStart, type Loaded } from '../config/load.ts';
import type { LocalConfig } from '../config/local-config.ts';
import { firstFew } from '../core/basics/first-few.ts';
import { AGENT_ERRORS } from '../errors/agent.ts';
import { Refusal } from '../system/refusal.ts';
import { chooseStateDir } from './state-dir.ts';

export type LoadedConfig = Loaded & { readonly config: LocalConfig };

/** More errors than this usually have a single cause. */
const errorsShown = 15;

export async function loadConfig(paths: readonly string[]): Promise<LoadedConfig> {
  const loaded = await loadAtStart(paths, process.env);
  const { config, findings } = loaded;
  if (config === undefined) throw refusalFor(findings);
  return { ...loaded, config };
}

export function stateDirOf({ kornak, postgresql }: LocalConfig): string {
  return chooseStateDir(kornak.stateDir, postgresql.dataDir, process.env);
}

export function refusalFor(findings: readonly Finding[]): Refusal {
  const errors = findings.filter(({ severity }) => severity === 'error').map(formatFinding);
  return new Refusal(AGENT_ERRORS.invalidConfig({ findings: firstFew(errors, errorsShown, 'errors').join('\n') }));
}
