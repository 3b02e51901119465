// A member's file as JSON Schema, for editors.
import type { ValueType } from '../../core/settings/declaration.ts';
import { withAliases } from '../sections/dynamic.ts';
import { MEMBER_FILE } from '../sections/member-file.ts';
import type { LocalInfo } from './declaration.ts';

export interface JsonSchema {
  readonly [keyword: string]: unknown;
  readonly properties?: Readonly<Record<string, JsonSchema>>;
}

/** Numbers and booleans may also be written as text. */
const JSON_TYPES: Readonly<Record<ValueType, readonly string[]>> = {
  text: ['string'],
  integer: ['integer', 'string'],
  duration: ['number', 'string'],
  boolean: ['boolean', 'string'],
  lines: ['array'],
  list: ['array'],
  map: ['object'],
};

export function configJsonSchema(): JsonSchema {
  return {
    $schema: 'https://json-schema.org/draft/2020-12/schema',
    title: 'The configuration of a Kornak member',
    ...schemaOf(MEMBER_FILE),
  };
}

/** Nothing is required, because another file or the environment may supply it. A key without a value counts as unset. */
export function schemaOf(info: LocalInfo): JsonSchema {
  const { description, types, choices, min, max, settings } = info;
  const accepted =
    choices === undefined
      ? { type: [...new Set(types.flatMap((type) => JSON_TYPES[type])), 'null'] }
      : { enum: [...new Set([...choices, ...choices.map((word) => word.toLowerCase())]), null] };
  return {
    description,
    ...accepted,
    ...(types.includes('lines') && { items: { type: 'string' } }),
    minimum: min,
    maximum: max,
    default: types.includes('map') ? undefined : info.default,
    ...(settings && { properties: Object.fromEntries(withAliases(info).map((each) => [each.key, schemaOf(each)])) }),
  };
}
