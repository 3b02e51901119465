import { z } from 'zod';
import type { JsonRecord } from '../../core/basics/json-record.ts';
import { NAMED_SCHEMAS } from './schemas.ts';

export type JsonSchema = JsonRecord;

/** The content of `components.schemas`. */
export function componentSchemas(): Readonly<Record<string, JsonSchema>> {
  return Object.fromEntries(Object.entries(NAMED_SCHEMAS).map(([name, schema]) => [name, toJsonSchema(schema)]));
}

/** A reference if the schema is a component, otherwise the schema itself. */
export function schemaOrReference(schema: z.ZodType): JsonSchema {
  const name = Object.keys(NAMED_SCHEMAS).find((each) => NAMED_SCHEMAS[each] === schema);
  return name === undefined ? toJsonSchema(schema) : { $ref: `#/components/schemas/${name}` };
}

function toJsonSchema(schema: z.ZodType): JsonSchema {
  const { $schema: _, ...converted } = z.toJSONSchema(schema, {
    // The input form leaves objects open, so that clients accept the fields that a later version adds.
    io: 'input',
    override({ jsonSchema }) {
      // zod limits integers to 53 bits, but a WAL position has 64.
      if (jsonSchema.minimum === Number.MIN_SAFE_INTEGER) delete jsonSchema.minimum;
      if (jsonSchema.maximum === Number.MAX_SAFE_INTEGER) delete jsonSchema.maximum;
    },
  });
  return converted;
}
