import type { Tags, TagValue } from '../../core/model/cluster.ts';
import { isRecord, type JsonRecord } from '../../core/basics/json-record.ts';
import { booleanFromWord } from '../../core/settings/boolean-word.ts';
import { warn } from '../report.ts';
import { below, kind, type LocalInfo, type Place } from '../settings/declaration.ts';
import { parseMap } from '../settings/kinds.ts';

function booleanTag(key: string, description: string): LocalInfo {
  return { key, types: ['boolean'], default: false, description };
}

function priorityTag(key: string, description: string): LocalInfo {
  return { key, types: ['integer'], min: 0, description: `${description} The default is 1.` };
}

const KNOWN_TAGS: readonly LocalInfo[] = [
  booleanTag('nofailover', 'This member is never promoted and never creates a cluster.'),
  priorityTag(
    'failover_priority',
    'Among replicas with equal WAL, the highest value is promoted. The site ranks above it. 0 means nofailover.',
  ),
  booleanTag('nosync', 'This member never becomes a synchronous standby.'),
  priorityTag('sync_priority', 'The highest value is preferred as synchronous standby. 0 means nosync.'),
  booleanTag('noloadbalance', 'GET /replica returns 503.'),
  booleanTag(
    'clonefrom',
    'New members are cloned from this member instead of the leader, unless only the leader is in their site.',
  ),
  { key: 'replicatefrom', types: ['text'], description: 'The member to stream from, while that member is present.' },
  booleanTag('nostream', 'This member does not stream. It gets WAL only from the archive.'),
];

export const TAGS = kind(
  { types: ['map'] },
  parseTags,
)({
  key: 'tags',
  default: {},
  settings: Object.fromEntries(KNOWN_TAGS.map((tag) => [tag.key, tag])),
  description: 'How this member may be used. Other tags are published unchanged.',
});

const BOOLEAN_TAGS = new Set(KNOWN_TAGS.filter(({ types }) => types.includes('boolean')).map(({ key }) => key));
/** A false boolean tag is published only together with its priority tag, which it overrides. */
const PRIORITY_OF = new Map([
  ['nofailover', 'failover_priority'],
  ['nosync', 'sync_priority'],
]);

function parseTags(written: unknown, place: Place): Tags {
  const tags = parseMap(written);
  const decoded = Object.entries(tags).map(
    ([name, value]) => [name, parseTag(name, value, below(place, name))] as const,
  );
  return Object.fromEntries(decoded.filter(([name, value]) => isPublished(name, value, tags)));
}

function isPublished(name: string, value: TagValue, tags: JsonRecord): boolean {
  if (!BOOLEAN_TAGS.has(name) || isTruthy(value)) return true;
  const priority = PRIORITY_OF.get(name);
  return priority !== undefined && (tags[priority] ?? null) !== null;
}

function isTruthy(value: TagValue): boolean {
  return typeof value === 'object' && value !== null ? Object.keys(value).length > 0 : Boolean(value);
}

function parseTag(name: string, value: unknown, { path, report }: Place): TagValue {
  const read = BOOLEAN_TAGS.has(name) && value !== null ? booleanFromWord(value) : tagValue(value);
  if (read === undefined) warn(report, 'invalidValue', { path, reason: 'must be true or false; published unchanged' });
  return read ?? tagValue(value);
}

function tagValue(value: unknown): TagValue {
  if (Array.isArray(value)) return value.map(tagValue);
  if (isRecord(value)) return Object.fromEntries(Object.entries(value).map(([key, inner]) => [key, tagValue(inner)]));
  const isScalar = typeof value === 'string' || typeof value === 'number' || typeof value === 'boolean';
  return isScalar ? value : null;
}
