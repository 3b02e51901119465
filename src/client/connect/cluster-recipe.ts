// Finds the addresses of a running cluster: in setup's file, or else in etcd.
import { dirname, join } from 'node:path';
import { shownMembers } from '../../api/status/cluster-document.ts';
import { recordFromJson } from '../../core/layout/fields.ts';
import { CTL_ERRORS } from '../../errors/ctl.ts';
import { Refusal } from '../../system/refusal.ts';
import { readIfPresent } from '../../system/write-file.ts';
import type { DcsReader } from '../client.ts';
import { readExisting } from '../read-cluster.ts';
import { modeOf, type ServerTls } from '../server-tls.ts';
import type { Recipe } from './choices.ts';
import { type Endpoints, ENDPOINTS_FILE, readEndpoints } from './endpoints.ts';
import { recipeFor, type RecipeRequest } from './recipe.ts';
import { isPlainHost } from './target.ts';

const NO_PROXY =
  'This machine knows no proxies of the cluster, so these settings list only the members that are running now.';
const OLD_SETUP = 'Run "kornakctl setup apply" with this release to record the proxies and the users.';
const NO_SETUP =
  'If setup installed the cluster, get the settings on one of its nodes. Name your own proxies with "kornakctl connect --host HOST:PORT".';

/** Throws Refusal if there is no address for the request. */
export async function clusterRecipe(
  {
    cluster,
    dcs,
    serverTls,
  }: { readonly cluster: string; readonly dcs: DcsReader; readonly serverTls?: ServerTls | undefined },
  wanted: RecipeRequest,
  path = ENDPOINTS_FILE,
): Promise<Recipe> {
  const recorded = await readEndpoints(cluster, path);
  if (recorded !== undefined) return recipeFor(recorded, wanted);
  // Kornak 0.3 and older wrote the manifest and the CA, but no addresses.
  const manifest = recordFromJson((await readIfPresent(join(dirname(path), 'setup.json'))) ?? '');
  const isInstalled = manifest?.['cluster'] === cluster;
  const caFile = isInstalled ? join(dirname(path), 'tls/ca.crt') : undefined;
  const known: Endpoints = { version: 1, cluster, caFile, nodes: [], users: [] };
  const isDirect = wanted.localProxy !== true && (wanted.hosts ?? []).length === 0;
  const request = isInstalled ? wanted : withServerTls(wanted, serverTls, isDirect);
  if (!isDirect) return recipeFor(known, request);
  const recipe = recipeFor({ ...known, nodes: await runningNodes(cluster, dcs) }, request);
  return { ...recipe, warnings: [`${NO_PROXY} ${isInstalled ? OLD_SETUP : NO_SETUP}`, ...recipe.warnings] };
}

function withServerTls(request: RecipeRequest, tls: ServerTls | undefined, isDirect: boolean): RecipeRequest {
  if (tls === undefined || request.caFile !== undefined) return request;
  return { ...request, caFile: tls.caFile, sslMode: modeOf(tls, isDirect) };
}

async function runningNodes(cluster: string, dcs: DcsReader): Promise<Endpoints['nodes']> {
  const { view } = await readExisting(cluster, { dcs });
  const nodes = shownMembers(view).flatMap(({ name, host = '', port = 5432 }) =>
    isPlainHost(host) ? [{ name, address: host, port }] : [],
  );
  if (nodes.length === 0) throw new Refusal(CTL_ERRORS.noMembers({ cluster }));
  return nodes;
}
