import type { Recipe } from '../../../client/connect/choices.ts';
import { clusterRecipe } from '../../../client/connect/cluster-recipe.ts';
import { namedCluster } from '../../../client/read-cluster.ts';
import type { Session } from '../../session.ts';
import type { ConnectFlags } from './command.ts';

/** Only the text to paste goes to the standard output. */
export async function connect(named: string | undefined, flags: ConnectFlags, session: Session): Promise<number> {
  const { terminal, dcs, serverTls } = session;
  const unpooled = flags.readOnly ? 'read-only' : 'session';
  const mode = flags.pooled ? 'pooled' : unpooled;
  const cluster = namedCluster(named, session);
  const { driver = 'psql' } = flags;
  const recipe = await clusterRecipe({ cluster, dcs, serverTls }, { ...flags, driver, mode, hosts: flags.host });
  if (flags.json) {
    terminal.out(JSON.stringify(recipe, null, 2));
    return 0;
  }
  const { text, notes } = shownPart(recipe, flags);
  terminal.out(text);
  for (const line of ['', ...notes, ...recipe.warnings.map((each) => `Warning: ${each}`)]) terminal.talk(line);
  return 0;
}

/** A local proxy takes two files. Chooses the one to print, and says how to get the other. */
function shownPart({ text, haproxy, notes }: Recipe, { driver }: ConnectFlags): Pick<Recipe, 'text' | 'notes'> {
  if (haproxy === undefined) return { text, notes };
  if (driver !== undefined) {
    const other = "The application's machine needs HAProxy. Repeat this command without --driver for its haproxy.cfg.";
    return { text, notes: [other, ...notes] };
  }
  const usage = [
    "Save this as /etc/haproxy/haproxy.cfg on the application's machine, and restart HAProxy there.",
    'Do that again when the proxy hosts change.',
    "Add --driver NAME for an application's settings, or connect with:",
    `  ${text}`,
  ];
  return { text: haproxy.trimEnd(), notes: [...usage, ...notes] };
}
