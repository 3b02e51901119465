import { stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import type { Recipe } from '../../../client/connect/choices.ts';
import { clusterRecipe } from '../../../client/connect/cluster-recipe.ts';
import { ENDPOINTS_FILE, readEndpoints } from '../../../client/connect/endpoints.ts';
import { namedCluster } from '../../../client/read-cluster.ts';
import type { Session } from '../../session.ts';
import type { ConnectFlags } from './command.ts';

/** Only the text to paste goes to the standard output. */
export async function connect(
  named: string | undefined,
  flags: ConnectFlags,
  session: Session,
  configFile: string | undefined,
): Promise<number> {
  const { terminal, dcs, serverTls } = session;
  const unpooled = flags.readOnly ? 'read-only' : 'session';
  const mode = flags.pooled ? 'pooled' : unpooled;
  const cluster = namedCluster(named, session);
  const { driver = 'psql' } = flags;
  const request = { ...flags, driver, mode, hosts: flags.host } as const;
  const recipe = await clusterRecipe({ cluster, dcs, serverTls }, request, await endpointsBeside(configFile, cluster));
  if (flags.json) {
    terminal.out(JSON.stringify(recipe, null, 2));
    return 0;
  }
  const { text, notes } = shownPart(recipe, flags);
  terminal.out(text);
  for (const line of ['', ...notes, ...recipe.warnings.map((each) => `Warning: ${each}`)]) terminal.talk(line);
  return 0;
}

/** The demo keeps this file beside its members' files, as setup does. One of another account could send the passwords elsewhere. */
async function endpointsBeside(configFile: string | undefined, cluster: string): Promise<string | undefined> {
  if (configFile === undefined) return undefined;
  const path = join(dirname(configFile), basename(ENDPOINTS_FILE));
  try {
    const [config, file, endpoints] = await Promise.all([stat(configFile), stat(path), readEndpoints(cluster, path)]);
    return config.uid === file.uid && endpoints !== undefined ? path : undefined;
  } catch {
    return undefined;
  }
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
