// Checks each parameter separately. An invalid one keeps its previous value or is left out, and the others still apply.
import { setImmediate as nextTurn } from 'node:timers/promises';
import { controlledParameter, isFixedParameter } from '../../../core/settings/controlled-parameters.ts';
import { isParameterName, parameterText } from '../../../core/settings/parameter-text.ts';
import type { SettingMap } from '../../../core/settings/read-settings.ts';
import { shownValue } from '../../../core/settings/setting-problem.ts';
import type { Means, TrialLine } from '../../../core/config-change/settings-trial.ts';
import { confLine } from '../../access/conf/postgresql-conf.ts';
import { type Catalogue, catalogueFlaw, type Flaw, rangeFlaw } from './catalogue.ts';
import { askPostgres, putFile, type TrialPlace } from './trial-place.ts';

export interface Corrected {
  readonly parameters: SettingMap;
  readonly lines: readonly TrialLine[];
}

type Pair = readonly [name: string, text: string];

/** PostgreSQL reports unknown names first, and invalid values only once all names are known. */
const READINGS_MAX = 4;
/** The agent never writes these as configured. */
const NOT_WRITTEN = /^(recovery_target.*|primary_conninfo|primary_slot_name|standby_mode)$/i;
const RANGE = /(\S+)(?: \w+)? is outside the valid range for parameter "[^"]+" \(([^\s)]+)(?: \w+)? \.\. ([^\s)]+)/;

/** `former` holds the parameters that are currently in use. */
export async function correctParameters(
  place: TrialPlace,
  catalogue: Catalogue | undefined,
  asked: SettingMap,
  former: SettingMap,
): Promise<Corrected> {
  const parameters = new Map(
    Object.entries(asked).map(([name, value]) => [name === 'trigger_file' ? 'promote_trigger_file' : name, value]),
  );
  const pairs = [...parameters].flatMap(([name, value]) => freePair(name, value));
  const byProgram = await programFlaws(place, pairs);
  const lines: TrialLine[] = [];
  for (const [name, text] of pairs) {
    const found = flawOf([name, text], byProgram.get(name.toLowerCase()), catalogue);
    if (found === undefined) continue;
    // Suggesting a name for each of many unknown ones would otherwise delay the lease renewal.
    await nextTurn();
    const used = found.bound ?? parameterText(former[name]);
    if (used === undefined) parameters.delete(name);
    else parameters.set(name, used);
    const instead = used === undefined ? 'left out' : `${shownValue([name], used)} is used`;
    lines.push({
      means: found.means,
      outcome: 'corrected',
      text: `${name}: ${shownValue([name], text)}: ${found.why}; ${instead}`,
    });
  }
  return { parameters: Object.fromEntries(parameters), lines };
}

/** Skips parameters that the agent controls, which are validated elsewhere. */
function freePair(name: string, value: unknown): readonly Pair[] {
  const text = parameterText(value);
  const isOurs = isFixedParameter(name) || controlledParameter(name) !== undefined || NOT_WRITTEN.test(name);
  return text === undefined || isOurs || !isParameterName(name) ? [] : [[name, text]];
}

/**
 * pg_settings gives better explanations and covers extensions, but omits old names and values that the server still
 * accepts.
 */
function flawOf(
  [name, text]: Pair,
  byProgram: Flaw | undefined,
  catalogue: Catalogue | undefined,
): (Flaw & { readonly means: Means }) | undefined {
  if (byProgram === undefined && !name.includes('.')) return undefined;
  const listed = catalogue && catalogueFlaw(catalogue, name, text);
  return listed === undefined ? byProgram && { ...byProgram, means: 'postgres -C' } : { ...listed, means: 'catalogue' };
}

async function programFlaws(place: TrialPlace, pairs: readonly Pair[]): Promise<ReadonlyMap<string, Flaw>> {
  const flaws = new Map<string, Flaw>();
  for (let reading = 0; reading < READINGS_MAX && pairs.length > 0; reading += 1) {
    const left = pairs.filter(([name]) => !flaws.has(name.toLowerCase())).map((pair) => confLine(...pair));
    const { code, stderr } = await askPostgres(place, await putFile(place, 'parameters.conf', left), 'port');
    if (code === 0) break;
    for (const line of stderr.split('\n')) {
      const name = /parameter "([^"]+)"/.exec(line)?.[1];
      if (name !== undefined) flaws.set(name.toLowerCase(), flawFrom(line, place.binaries.majorVersion));
    }
  }
  return flaws;
}

/** Uses its own wording, because the server's message quotes the value, which may be a secret. */
function flawFrom(line: string, majorVersion: number): Flaw {
  const [, value, min = '', max = ''] = RANGE.exec(line) ?? [];
  const range = value === undefined ? undefined : rangeFlaw(Number(value), min, max);
  const what = line.includes('unrecognized configuration') ? 'a parameter of' : 'a valid value in';
  return range ?? { why: `is not ${what} PostgreSQL ${majorVersion}` };
}
