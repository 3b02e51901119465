import { CONNECTION_MODES, DRIVER_NAMES, type Recipe } from '../../client/connect/choices.ts';
import { clusterRecipe } from '../../client/connect/cluster-recipe.ts';
import { DASHBOARD_ERRORS } from '../../errors/features/dashboard.ts';
import { Refusal } from '../../system/refusal.ts';
import type { DashboardSource } from './source.ts';

export function requestedRecipe(source: DashboardSource, query: Readonly<Record<string, string>>): Promise<Recipe> {
  const driver = DRIVER_NAMES.find((name) => name === query['driver']);
  const mode = CONNECTION_MODES.find((name) => name === query['mode']);
  if (driver === undefined || mode === undefined)
    throw new Refusal(DASHBOARD_ERRORS.invalidRequest({ detail: 'the driver or the mode is unknown' }));
  return clusterRecipe(source, { driver, mode });
}
