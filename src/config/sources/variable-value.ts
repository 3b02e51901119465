import { booleanFromWord } from '../../core/settings/boolean-word.ts';
import { integerFromText } from '../../core/settings/quantity.ts';
import { isRecord } from '../../core/basics/json-record.ts';
import type { VariableKind } from './environment-variables.ts';
import { readYaml } from '../yaml/yaml-file.ts';

/**
 * Parses a variable: `a, b` is a list and `a: 1, b: 2` is a map, with or without brackets. Text that does not parse is returned
 * unchanged, so that the setting's decoder reports it.
 */
export function variableValue(text: string, kind: VariableKind): unknown {
  if (kind === 'number') return integerFromText(text) ?? text;
  if (kind === 'flag') return booleanFromWord(text) ?? text;
  if (kind === 'map') return mapFrom(text) ?? text;
  if (kind === 'list' || (kind === 'format' && !/%\(\w+\)/.test(text))) return listFrom(text) ?? text;
  return text;
}

function mapFrom(text: string): unknown {
  const value = yamlValue(text.trim().startsWith('{') ? text : `{${text}}`);
  return isRecord(value) ? value : undefined;
}

function listFrom(text: string): unknown {
  const isList = text.trim().startsWith('-') || text.includes('[');
  const value = yamlValue(isList ? text : `[${text}]`);
  return Array.isArray(value) ? value : undefined;
}

function yamlValue(text: string): unknown {
  return readYaml(`value:\n${text.replaceAll(/^/gm, ' ')}`, 'variable').map?.['value'];
}
