import { type Document, LineCounter, parseDocument } from 'yaml';
import { isRecord } from '../../core/model/json-record.ts';
import type { SettingMap } from '../../core/settings/read-settings.ts';
import { type Finding, finding, type Location, type Path } from '../finding.ts';
import { YAML_DIALECT } from './yaml-dialect.ts';
import { yamlPlaces } from './yaml-places.ts';
import { yamlTrouble } from './yaml-trouble.ts';

/** A YAML mapping with the place of each of its values. */
export interface YamlFile {
  /** undefined where the text cannot be used; `findings` then say why. */
  readonly map: SettingMap | undefined;
  /** By `pathKey`. */
  readonly places: ReadonlyMap<string, Location>;
  readonly findings: readonly Finding[];
}

/** Files larger than this are no configuration. */
export const LENGTH_MAX = 1024 * 1024;

interface Refused {
  readonly reason: string;
  readonly remedy?: string;
  readonly path?: Path;
  readonly offset?: number | undefined;
}

/** Never throws, and quotes nothing of the text. */
export function readYaml(text: string, file: string): YamlFile {
  const counter = new LineCounter();
  const placeAt = (offset: number): Location => {
    const { line, col } = counter.linePos(offset);
    return { kind: 'file', file, line: Math.max(line, 1), column: Math.max(col, 1) };
  };
  const refused = ({ offset = 0, path = [], ...said }: Refused): YamlFile => ({
    map: undefined,
    places: new Map(),
    findings: [finding({ path, ...said, location: placeAt(offset), severity: 'error' })],
  });
  if (text.length > LENGTH_MAX) return refused({ reason: 'is larger than 1 MiB' });
  try {
    const document = parseDocument(text, { ...YAML_DIALECT, lineCounter: counter });
    const error = firstError(document);
    if (error !== undefined) return refused(error);
    const { places, findings, unusable } = yamlPlaces(document, placeAt);
    if (unusable !== undefined) return refused({ ...unusable, ...notYaml(unusable.code, '') });
    const map: unknown = document.toJS();
    if (map === null || map === undefined) return refused({ reason: 'is empty' });
    return isRecord(map) ? { map, places, findings } : refused({ reason: 'must be a map of keys and values' });
  } catch {
    // The library throws for anchors that would expand without end.
    return refused({ reason: 'is not valid YAML: its anchors stand for too much' });
  }
}

/** A tag that nobody resolves is only a warning to the library; its value would be taken for what the tag stands for. */
function firstError({ errors, warnings }: Document.Parsed): Refused | undefined {
  const error = errors[0] ?? warnings.find(({ code }) => code === 'TAG_RESOLVE_FAILED');
  return error === undefined ? undefined : { ...notYaml(error.code, error.message), offset: error.pos[0] };
}

function notYaml(code: string, message: string): Refused {
  const { reason, ...rest } = yamlTrouble({ code, message });
  return { reason: `is not valid YAML: ${reason}`, ...rest };
}
