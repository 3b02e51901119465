// One trial: what the own file or the store says for the server, against what is in use.
import { isDeepStrictEqual } from 'node:util';
import { controlledParameter, isFixedParameter } from '../../core/settings/controlled-parameters.ts';
import { isRecord } from '../../core/model/json-record.ts';
import type { SettingMap } from '../../core/settings/read-settings.ts';
import { SETTINGS_ROLES, type SettingsRole } from '../../core/settings/role-settings.ts';
import { serverParameters } from '../../core/settings/server-parameters.ts';
import { shownValue } from '../../core/settings/setting-problem.ts';
import type { TrialLine } from '../../core/settings/settings-trial.ts';
import { reasonOf } from '../../postgres/job-failure.ts';
import { type Catalogue, readCatalogue } from '../../postgres/trial/catalogue.ts';
import { correctParameters } from '../../postgres/trial/correct-parameters.ts';
import type { TrialPlace } from '../../postgres/trial/trial-place.ts';
import { type Candidate, tryStart } from '../../postgres/trial/try-start.ts';
import { withTrialPlace } from '../../postgres/trial/with-trial-place.ts';
import type { Layers, LiveConfig, Outcome } from './live-config.ts';
import { serverOptions, type ServerSurroundings } from './server-options.ts';

export interface Question {
  readonly asked: Partial<Layers>;
  /** first: nothing is in use yet. parameters: each by itself, and nothing is refused. start: whether the server would start, too. */
  readonly depth: 'first' | 'parameters' | 'start';
  /** Made for it, and removed. */
  readonly dir: string;
}

export interface Verdict {
  /** Both, as they are to be used unless a line refuses. */
  readonly layers: Layers;
  readonly lines: readonly TrialLine[];
  /** It says nothing about the settings: the disk is full, or a program did not answer. */
  readonly isUntried?: true;
  /** Of the lines, those about single parameters. */
  readonly corrected: Partial<Record<keyof Layers, readonly TrialLine[]>>;
}

const OF_PARAMETERS = /^(parameters|recovery_conf)/;

/** Never rejects: where nothing can be tried, that is the verdict. */
export async function tryLayers(live: LiveConfig, around: ServerSurroundings, question: Question): Promise<Verdict> {
  try {
    return await withTrialPlace(serverOptions(live.now, around), question.dir, async (place) => {
      const catalogue = question.depth === 'first' ? undefined : await readCatalogue(place);
      const verdict = await correctLayers(place, catalogue, live.sources.layers, question);
      if (question.depth !== 'start' || isRefused(verdict.lines)) return verdict;
      const wanted = live.outcomeOf({ layers: verdict.layers });
      const started = await tryRoles(place, catalogue, [wanted, live.outcome], around);
      return { ...verdict, lines: [...verdict.lines, ...started] };
    });
  } catch (error) {
    const line = { means: 'files', outcome: 'skipped', text: `nothing can be tried: ${reasonOf(error)}` } as const;
    return { layers: { ...live.sources.layers, ...question.asked }, lines: [line], corrected: {}, isUntried: true };
  }
}

function isRefused(lines: readonly TrialLine[]): boolean {
  return lines.some(({ outcome }) => outcome === 'refused');
}

async function correctLayers(
  place: TrialPlace,
  catalogue: Catalogue | undefined,
  inUse: Layers,
  { asked, depth }: Question,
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
  if (catalogue === undefined) return [{ means: 'catalogue', outcome: 'skipped', text: 'no server was asked' }];
  return found.some(({ means }) => means === 'catalogue') ? [] : [{ means: 'catalogue', outcome: 'passed', text: '' }];
}

/** Of the parameters that the agent controls. A new wal_level that is none does not fall back to a lower one than is in use. */
function ruleLines(layer: SettingMap, which: keyof Layers, inUse: SettingMap): readonly TrialLine[] {
  const parameters = mapOf(layer['parameters']);
  const nobody = { listenAddresses: '', port: 0, clusterName: '', majorVersion: 0 };
  const { problems } =
    which === 'shared'
      ? serverParameters({}, { parameters }, nobody)
      : serverParameters(parameters, { parameters: {} }, nobody);
  const ofAll = problems.map(({ path, value, reason }): TrialLine => {
    const name = path.at(-1) ?? '';
    const isFatal = name === 'wal_level' && value !== mapOf(inUse['parameters'])[name];
    const why = isFatal
      ? 'must be replica or logical: PostgreSQL does not start with less while there are WAL senders'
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
      text: `${name}: must not differ by role; left out`,
    }));
  return [...ofAll, ...ofRoles];
}

/** Every role, since a failover leaves no time to try. */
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
