// Tests the PostgreSQL settings of the local or dynamic configuration against those in use.
import { isDeepStrictEqual } from 'node:util';
import { reasonOf } from '../../core/basics/thrown.ts';
import { controlledParameter, isFixedParameter } from '../../core/settings/controlled-parameters.ts';
import { isRecord } from '../../core/basics/json-record.ts';
import type { SettingMap } from '../../core/settings/read-settings.ts';
import { SETTINGS_ROLES, type SettingsRole } from '../../core/settings/role-settings.ts';
import { serverParameters } from '../../core/settings/server-parameters.ts';
import { shownValue } from '../../core/settings/setting-problem.ts';
import type { TrialLine } from '../../core/config-change/settings-trial.ts';
import { type Catalogue, readCatalogue } from '../../postgres/jobs/trial/catalogue.ts';
import { correctParameters } from '../../postgres/jobs/trial/correct-parameters.ts';
import type { TrialPlace } from '../../postgres/jobs/trial/trial-place.ts';
import { type Candidate, tryStart } from '../../postgres/jobs/trial/try-start.ts';
import { withTrialPlace } from '../../postgres/jobs/trial/with-trial-place.ts';
import type { Layers, LiveConfig, Outcome } from './live-config.ts';
import { serverOptions, type ServerSurroundings } from './server-options.ts';

export interface TrialRequest {
  readonly asked: Partial<Layers>;
  /**
   * `first`: no settings are in use yet. `parameters`: check each parameter, and reject nothing. `start`: also check that the
   * server would start.
   */
  readonly depth: 'first' | 'parameters' | 'start';
  /** A scratch directory, which the test creates and removes. */
  readonly dir: string;
}

export interface Verdict {
  /** Both layers as they will be used, unless a line rejects them. */
  readonly layers: Layers;
  readonly lines: readonly TrialLine[];
  /** The test could not run, for example because the disk is full or a program timed out. */
  readonly isUntried?: true;
  /** The lines about individual parameters. */
  readonly corrected: Partial<Record<keyof Layers, readonly TrialLine[]>>;
}

const OF_PARAMETERS = /^(parameters|recovery_conf)/;

/** Never rejects. If the test cannot run, the verdict has `isUntried`. */
export async function tryLayers(live: LiveConfig, around: ServerSurroundings, request: TrialRequest): Promise<Verdict> {
  try {
    return await withTrialPlace(serverOptions(live.now, around), request.dir, async (place) => {
      const catalogue = request.depth === 'first' ? undefined : await readCatalogue(place);
      const verdict = await correctLayers(place, catalogue, live.sources.layers, request);
      if (request.depth !== 'start' || isRefused(verdict.lines)) return verdict;
      const wanted = live.outcomeOf({ layers: verdict.layers });
      const started = await tryRoles(place, catalogue, [wanted, live.outcome], around);
      return { ...verdict, lines: [...verdict.lines, ...started] };
    });
  } catch (error) {
    const line = { means: 'files', outcome: 'skipped', text: `could not run the test: ${reasonOf(error)}` } as const;
    return { layers: { ...live.sources.layers, ...request.asked }, lines: [line], corrected: {}, isUntried: true };
  }
}

function isRefused(lines: readonly TrialLine[]): boolean {
  return lines.some(({ outcome }) => outcome === 'refused');
}

async function correctLayers(
  place: TrialPlace,
  catalogue: Catalogue | undefined,
  inUse: Layers,
  { asked, depth }: TrialRequest,
): Promise<Verdict> {
  const layers = { ...inUse };
  const corrected: Verdict['corrected'] = {};
  for (const which of ['local', 'shared'] as const) {
    if (asked[which] === undefined) continue;
    const layer = { ...asked[which] };
    const lines = [...ruleLines(layer, which, depth === 'start' ? inUse[which] : layer)];
    for (const key of Object.keys(layer).filter((each) => OF_PARAMETERS.test(each) && isRecord(layer[each]))) {
      const found = await correctParameters(
        place,
        catalogue,
        mapOf(layer[key]),
        depth === 'first' ? {} : mapOf(inUse[which][key]),
      );
      layer[key] = found.parameters;
      lines.push(...found.lines);
    }
    layers[which] = layer;
    corrected[which] = lines;
  }
  const lines = Object.values(corrected).flat();
  return { layers, corrected, lines: [...lines, ...catalogueLines(catalogue, lines)] };
}

function catalogueLines(catalogue: Catalogue | undefined, found: readonly TrialLine[]): readonly TrialLine[] {
  if (catalogue === undefined)
    return [{ means: 'catalogue', outcome: 'skipped', text: 'no running server was queried' }];
  return found.some(({ means }) => means === 'catalogue') ? [] : [{ means: 'catalogue', outcome: 'passed', text: '' }];
}

/**
 * Checks the parameters that the agent controls. A new, invalid wal_level is rejected, since its fallback could be lower than
 * the level in use.
 */
function ruleLines(layer: SettingMap, which: keyof Layers, inUse: SettingMap): readonly TrialLine[] {
  const parameters = mapOf(layer['parameters']);
  const placeholder = { listenAddresses: '', port: 0, clusterName: '', majorVersion: 0 };
  const { problems } =
    which === 'shared'
      ? serverParameters({}, { parameters }, placeholder)
      : serverParameters(parameters, { parameters: {} }, placeholder);
  const ofAll = problems.map(({ path, value, reason }): TrialLine => {
    const name = path.at(-1) ?? '';
    const isFatal = name === 'wal_level' && value !== mapOf(inUse['parameters'])[name];
    const why = isFatal
      ? 'must be replica or logical: PostgreSQL does not start with a lower level while max_wal_senders is above 0'
      : reason;
    return {
      means: 'rules',
      outcome: isFatal ? 'refused' : 'corrected',
      text: `${name}: ${shownValue(path, value)}: ${why}`,
    };
  });
  const ofRoles = SETTINGS_ROLES.flatMap((role) => Object.keys(mapOf(layer[`parameters_${role}`])))
    .filter((name) => isFixedParameter(name) || controlledParameter(name) !== undefined)
    .map((name): TrialLine => ({
      means: 'rules',
      outcome: 'corrected',
      text: `${name}: must not differ by role; ignored`,
    }));
  return [...ofAll, ...ofRoles];
}

/** Tests every role, because a failover leaves no time for a test. */
async function tryRoles(
  place: TrialPlace,
  catalogue: Catalogue | undefined,
  [wanted, inUse]: readonly [Outcome, Outcome],
  around: ServerSurroundings,
): Promise<readonly TrialLine[]> {
  const candidate = ({ config, sharedParameters }: Outcome, role: SettingsRole): Candidate => ({
    options: serverOptions(config, around),
    sharedParameters,
    role: config.postgresql.byRole[role],
  });
  const { byRole } = wanted.config.postgresql;
  const roles = SETTINGS_ROLES.filter(
    (role) => SETTINGS_ROLES.find((each) => isDeepStrictEqual(byRole[each], byRole[role])) === role,
  );
  const lines: TrialLine[] = [];
  for (const role of roles) {
    const found = await tryStart(place, catalogue, candidate(wanted, role), candidate(inUse, role));
    lines.push(
      ...found.map((line) => (roles.length === 1 ? line : { ...line, text: `${line.text} (as ${role})`.trim() })),
    );
    if (isRefused(found)) break;
  }
  return lines;
}

function mapOf(value: unknown): SettingMap {
  return isRecord(value) ? value : {};
}
