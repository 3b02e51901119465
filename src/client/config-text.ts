// Parses and applies the changes for edit-config.
import { readYaml } from '../config/yaml/yaml-file.ts';
import { type Finding, formatFinding } from '../config/finding.ts';
import { oneLine } from '../core/basics/one-line.ts';
import { isRecord } from '../core/basics/json-record.ts';
import type { SettingMap } from '../core/settings/read-settings.ts';
import { Refusal } from '../system/refusal.ts';
import { CTL_ERRORS } from '../errors/ctl.ts';

const PARAMETERS = ['postgresql', 'parameters'];

/** Parses a YAML document. Throws Refusal if it is not a mapping. */
export function mapFromYaml(text: string, name: string, warn: (line: string) => void): SettingMap {
  const { map, findings } = readYaml(text, name);
  const [finding] = findings;
  if (map === undefined)
    throw new Refusal(
      CTL_ERRORS.invalidYaml({ detail: finding === undefined ? `${name} is not a mapping` : formatFinding(finding) }),
    );
  for (const warning of findings) warn(formatFinding(warning));
  return map;
}

/** Applies `PATH=VALUE`, where VALUE is YAML. null removes the key, and any parent that becomes empty. */
export function withPair(config: SettingMap, pair: string): SettingMap {
  const at = pair.indexOf('=');
  const path = pair.slice(0, at).trim().split('.');
  if (at < 1 || path.includes('')) throw invalid(pair);
  const { map, findings } = readYaml(`value: ${pair.slice(at + 1)}`, pair);
  if (map === undefined || Object.keys(map).length !== 1) throw invalid(pair, findings[0]);
  return withValue(config, namedPath(path), map['value']);
}

function invalid(pair: string, cause?: Finding): Refusal {
  const values = { pair: oneLine(pair) };
  const detail = [cause?.reason, cause?.remedy].filter((part) => part !== undefined).join('; ');
  return new Refusal(
    detail === '' ? CTL_ERRORS.invalidPair(values) : CTL_ERRORS.invalidPairValue({ ...values, detail }),
  );
}

/** Parameter names may contain dots, and have no nested keys. */
function namedPath(path: readonly string[]): readonly string[] {
  const isParameter = path.length > PARAMETERS.length && PARAMETERS.every((key, index) => path[index] === key);
  return isParameter ? [...PARAMETERS, path.slice(PARAMETERS.length).join('.')] : path;
}

function withValue(config: SettingMap, [key = '', ...rest]: readonly string[], value: unknown): SettingMap {
  const others = Object.fromEntries(Object.entries(config).filter(([name]) => name !== key));
  if (rest.length === 0) return value === null ? others : { ...others, [key]: value };
  const found = config[key];
  const inner = withValue(isRecord(found) ? found : {}, rest, value);
  return Object.keys(inner).length === 0 ? others : { ...others, [key]: inner };
}
