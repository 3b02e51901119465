// The cluster file as JSON Schema, for editors.
import type { LocalInfo } from '../../config/settings/declaration.ts';
import { type JsonSchema, schemaOf } from '../../config/settings/json-schema.ts';
import { CLUSTER_FILE } from './declarations.ts';

const SECRET = { type: 'object', properties: { secret: { type: 'string' } }, required: ['secret'] };

export function clusterJsonSchema(): JsonSchema {
  const schema = strictSchema(CLUSTER_FILE);
  const orBoolean = (key: string) => ({ [key]: { ...schema.properties?.[key], type: ['object', 'boolean'] } });
  return {
    $schema: 'https://json-schema.org/draft/2020-12/schema',
    title: 'A Kornak cluster file',
    ...schema,
    properties: {
      ...schema.properties,
      ...orBoolean('firewall'),
      ...orBoolean('checksums'),
      ...orBoolean('dead_peers'),
      probe: { ...schema.properties?.['probe'], type: ['object', 'boolean', 'null'] },
    },
  };
}

/** Unlike a member's file, a cluster file has required keys and no unknown ones. */
function strictSchema(info: LocalInfo & { readonly item?: LocalInfo }): JsonSchema {
  const schema = schemaOf(info);
  if (info.item !== undefined) {
    const entry = strictSchema(info.item);
    const isHost = info.item.key === 'host';
    return { ...schema, additionalProperties: isHost ? { anyOf: [{ type: 'string' }, entry] } : entry };
  }
  if (info.settings === undefined) {
    const { description } = info;
    return info.fromEtcd === 'never' && info.types.includes('text') ? { description, anyOf: [schema, SECRET] } : schema;
  }
  const settings = Object.values(info.settings);
  const properties = settings.flatMap((each) =>
    [each.key, ...(each.aliases ?? [])].map((key) => [key, strictSchema(each)] as const),
  );
  const required = settings.filter(({ isRequired }) => isRequired).map(({ key }) => key);
  return {
    ...schema,
    properties: Object.fromEntries(properties),
    additionalProperties: false,
    ...(required.length > 0 && { required }),
  };
}
