import { LineCounter } from 'yaml';
import { isRecord } from '../../core/basics/json-record.ts';
import type { SettingMap } from '../../core/settings/read-settings.ts';
import { type Finding, finding, type Location } from '../finding.ts';
import { indentContinuations } from './indent-continuations.ts';
import { exceededLimit, LENGTH_MAX, TOO_LARGE } from './limits.ts';
import { parseSyntax } from './yaml-syntax.ts';
import { UnusableYaml } from './yaml-trouble.ts';
import { YamlValues } from './yaml-values.ts';

/** A YAML mapping with the position of each of its values. */
export interface YamlFile {
  /** undefined: the text is unusable, and `findings` says why. */
  readonly map: SettingMap | undefined;
  /** By `pathKey`. */
  readonly places: ReadonlyMap<string, Location>;
  readonly findings: readonly Finding[];
}

/** Accepts any line ends and a byte order mark. Findings never quote the text, which may contain passwords. */
export function readYaml(written: string, file: string): YamlFile {
  const text = normalizedText(written);
  const strict = readText(text, file);
  const indented = strict.findings[0]?.kind === 'notClosed' ? indentContinuations(text) : text;
  const lenient = indented === text ? strict : readText(indented, file);
  return lenient.map === undefined ? strict : lenient;
}

/** Without a byte order mark, and with Unix line ends. */
export function normalizedText(written: string): string {
  return written.replace(/^\uFEFF+/, '').replaceAll(/\r{1,2}\n|\r/g, '\n');
}

function readText(text: string, file: string): YamlFile {
  const lines = new LineCounter();
  const locate = (offset: number): Location => {
    const { line, col } = lines.linePos(offset);
    return { kind: 'file', file, line: Math.max(line, 1), column: Math.max(col, 1) };
  };
  try {
    if (text.length > LENGTH_MAX) throw new UnusableYaml({ kind: 'limitExceeded', reason: TOO_LARGE });
    const values = new YamlValues(text, locate);
    const map = asMap(values.convert(parseSyntax(text, lines), []));
    return { map, places: values.places, findings: values.warnings };
  } catch (thrown) {
    if (!(thrown instanceof UnusableYaml)) throw thrown;
    const { trouble, offset, path } = thrown;
    const refusal = finding({ ...trouble, path, location: locate(offset), severity: 'error' });
    return { map: undefined, places: new Map(), findings: [refusal] };
  }
}

function asMap(value: unknown): SettingMap {
  if (value === null) throw new UnusableYaml({ kind: 'noConfiguration', reason: 'is empty' });
  if (!isRecord(value)) throw new UnusableYaml({ kind: 'yamlSyntax', reason: 'must be a map of keys and values' });
  const reason = exceededLimit(value);
  if (reason !== undefined) throw new UnusableYaml({ kind: 'limitExceeded', reason });
  return value;
}
