import { load, type Loaded } from '../../config/load.ts';
import { formatFinding } from '../../config/finding.ts';
import type { LocalConfig } from '../../config/local-config.ts';
import { ADMIN_ERRORS } from '../../errors/features/admin.ts';
import { Refusal } from '../../system/refusal.ts';
import type { FeatureContext, LocalMember } from '../feature.ts';

/** The feature's context on a machine that has an agent. */
export type AdminContext = FeatureContext<'admin'> & { readonly member: LocalMember };

export type ValidFiles = Loaded & { readonly config: LocalConfig };

/** The configuration that a reload would apply. Throws Refusal if the agent would reject it. */
export async function readMemberFiles(name: string, configPaths: readonly string[]): Promise<ValidFiles> {
  const { config, ...loaded } = await load(configPaths, process.env);
  if (config !== undefined) return { ...loaded, config };
  const detail = loaded.findings.slice(0, 1).map(formatFinding).join('');
  throw new Refusal(ADMIN_ERRORS.cannotReload({ name, detail }));
}
