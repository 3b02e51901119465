import type { SettingMap } from '../../core/settings/read-settings.ts';
import { type ConfigDocument, findingAt, mapAt } from '../sources/config-document.ts';
import { type Finding, type Location, pathKey } from '../finding.ts';

/** File names that are commonly written instead of the key. Patroni ignores them. */
const KEY_BY_FILE_NAME: Readonly<Record<string, string>> = { 'pg_hba.conf': 'pg_hba', 'pg_ident.conf': 'pg_ident' };

interface Corrected {
  readonly document: ConfigDocument;
  readonly findings: readonly Finding[];
}

/** Renames such keys of `postgresql`, unless the correct key is also present. */
export function correctFileNameKeys(document: ConfigDocument): Corrected {
  const given = mapAt(document, ['postgresql']);
  const places = new Map(document.places);
  const findings: Finding[] = [];
  const taken: Record<string, unknown> = {};
  for (const [written, meant] of Object.entries(KEY_BY_FILE_NAME)) {
    if (!Object.hasOwn(given, written)) continue;
    const path = ['postgresql', written];
    const isTaken = !Object.hasOwn(given, meant);
    if (isTaken) taken[meant] = given[written];
    if (isTaken) movePlaces(document, places, { written, meant });
    const reason = isTaken
      ? `is a file name, not a key; treated as ${meant} only on a cluster that Kornak creates or that already uses these lines`
      : `is a file name, not a key; ignored, because ${meant} is also set`;
    findings.push(
      findingAt(document, { kind: 'doubtfulSetting', path, reason, remedy: `write ${meant}:`, severity: 'warning' }),
    );
  }
  if (findings.length === 0) return { document, findings };
  const postgresql = Object.fromEntries(Object.entries(given).filter(([key]) => !Object.hasOwn(KEY_BY_FILE_NAME, key)));
  const map: SettingMap = { ...document.map, postgresql: { ...postgresql, ...taken } };
  const misspelledFiles = Object.keys(taken).map((key) => `${key}.conf`);
  return { document: { map, places, misspelledFiles }, findings };
}

function movePlaces(
  document: ConfigDocument,
  places: Map<string, Location>,
  { written, meant }: { readonly written: string; readonly meant: string },
): void {
  const from = pathKey(['postgresql', written]);
  const to = pathKey(['postgresql', meant]);
  for (const [key, place] of document.places) {
    if (key === from || key.startsWith(`${from}\u0000`)) places.set(to + key.slice(from.length), place);
  }
}
