import { clusterRecipe } from '../../../client/connect/cluster-recipe.ts';
import type { RecipeRequest } from '../../../client/connect/recipe.ts';
import { namedCluster } from '../../../client/read-cluster.ts';
import type { Session } from '../../session.ts';

export interface ConnectFlags extends Omit<RecipeRequest, 'mode' | 'hosts'> {
  readonly pooled?: true;
  readonly readOnly?: true;
  readonly host?: readonly string[];
  readonly json?: true;
}

/** Only the text to paste goes to the standard output. */
export async function connect(named: string | undefined, flags: ConnectFlags, session: Session): Promise<number> {
  const { terminal, dcs } = session;
  const mode = (flags.pooled && 'pooled') ?? (flags.readOnly && 'read-only') ?? 'session';
  const cluster = namedCluster(named, session);
  const recipe = await clusterRecipe({ cluster, dcs }, { ...flags, mode, hosts: flags.host });
  if (flags.json) {
    terminal.out(JSON.stringify(recipe, null, 2));
    return 0;
  }
  terminal.out(recipe.text);
  for (const line of ['', ...recipe.notes, ...recipe.warnings.map((text) => `Warning: ${text}`)]) terminal.talk(line);
  return 0;
}
