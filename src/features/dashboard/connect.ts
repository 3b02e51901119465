import { readFile } from 'node:fs/promises';
import { CONNECTION_MODES, type ConnectPageData, DRIVER_NAMES } from '../../client/connect/choices.ts';
import { clusterRecipe } from '../../client/connect/cluster-recipe.ts';
import { readEndpoints } from '../../client/connect/endpoints.ts';
import { DASHBOARD_ERRORS } from '../../errors/features/dashboard.ts';
import { Refusal } from '../../system/refusal.ts';
import type { DashboardSource } from './source.ts';

/** Nothing else leaves the file, even if someone has added a key to it. */
const CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;

export async function requestedRecipe(
  source: Pick<DashboardSource, 'cluster' | 'dcs' | 'serverTls'>,
  query: Readonly<Record<string, string>>,
  endpointsFile?: string,
): Promise<ConnectPageData> {
  const driver = DRIVER_NAMES.find((name) => name === query['driver']);
  const mode = CONNECTION_MODES.find((name) => name === query['mode']);
  if (driver === undefined || mode === undefined)
    throw new Refusal(DASHBOARD_ERRORS.invalidRequest({ detail: 'the driver or the mode is unknown' }));
  const localProxy = query['local-proxy'] === 'true';
  const recipe = await clusterRecipe(source, { driver, mode, localProxy }, endpointsFile);
  const { caFile, proxy } = (await readEndpoints(source.cluster, endpointsFile)) ?? {
    caFile: source.serverTls?.caFile,
  };
  const data = { ...recipe, offersLocalProxy: proxy?.healthPort !== undefined };
  if (caFile === undefined) return data;
  return readFile(caFile, 'utf8').then(
    (text) => ({ ...data, caCertificate: text.match(CERTIFICATE)?.join('\n').concat('\n') }),
    (error: NodeJS.ErrnoException) => ({
      ...data,
      warnings: [...data.warnings, `The CA's certificate ${caFile} cannot be read (${error.code}).`],
    }),
  );
}
