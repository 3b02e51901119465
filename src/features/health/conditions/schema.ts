// The conditions in the applications' schemas: sequences that run out, and invalid indexes.
import { type Condition, type Conditions, type Symptom, wholeCluster } from '../condition.ts';
import type { InvalidIndex, SchemaFacts } from '../facts/schema-scan.ts';
import type { SequenceFacts } from '../facts/sequences.ts';
import { maySequenceExplain } from '../facts/trends.ts';
import { sqlFix } from '../fixes.ts';
import type { Snapshot } from '../snapshot.ts';

const IMMINENT_PERCENT = 95;
const BIGINT_LIMITS: ReadonlySet<string> = new Set(['9223372036854775807', '-9223372036854775808']);

export const SCHEMA_CONDITIONS = {
  sequence_limit_imminent: {
    title: 'sequence at or near its limit',
    severity: 'critical',
    about: 'cluster',
    hint: 'run "kornakctl doctor" for the statement that widens it; inserts fail at the limit',
    // It then shares one message with the requests that fail because of it.
    delay: 'none',
    detect: ofSchema(({ sequences }) =>
      sequences.filter(({ percent }) => percent >= IMMINENT_PERCENT).map(usedSequence),
    ),
  },
  sequence_limit: {
    title: 'sequence nearing its limit',
    severity: 'warning',
    about: 'cluster',
    hint: 'run "kornakctl doctor" for the statement that widens it, and plan a quiet time for that',
    // A sequence that is critical already gets no warning too. An earlier warning stays open.
    detect: ofSchema(({ sequences }) =>
      sequences.length > 0 && sequences.every(({ percent }) => percent >= IMMINENT_PERCENT)
        ? undefined
        : sequences.map(usedSequence),
    ),
  },
  invalid_index: {
    title: 'invalid index',
    severity: 'warning',
    about: 'cluster',
    hint: 'run "kornakctl doctor" for the statement that rebuilds or drops it',
    detect: ofSchema(({ invalid_indexes: indexes }) => indexes.map(invalidIndex)),
  },
} satisfies Conditions;

/** A symptom, with the statement that cures it. */
interface SchemaSymptom extends Symptom {
  readonly database: string;
  readonly fix: string;
  readonly sql?: string;
}

/** The sequences that explain why requests fail. */
export function exhaustedSequences(snapshot: Snapshot): readonly Symptom[] {
  const trouble = snapshot.members
    .map(({ facts }) => facts?.trends?.trouble)
    .find((it) => it && maySequenceExplain(it));
  if (!trouble) return [];
  const [, named] = /value of sequence "([^"]*)"/.exec(trouble.cause) ?? [];
  const explains = ({ name, percent, own_percent: ownPercent }: SequenceFacts): boolean =>
    percent >= 100 && (named === undefined ? ownPercent < 100 : name.replaceAll('"', '').endsWith(`.${named}`));
  const detect = ofSchema(({ sequences }) => sequences.filter(explains).map(usedSequence));
  return detect(snapshot).flatMap(({ symptoms }) => symptoms);
}

/** A new primary resolves no alert before it has read every database. */
function ofSchema(find: (schema: SchemaFacts) => readonly SchemaSymptom[] | undefined): Condition['detect'] {
  return wholeCluster((snapshot) => {
    const { member = '', schema } = snapshot.members.find(({ facts }) => facts?.schema !== undefined)?.facts ?? {};
    if (schema === undefined) return undefined;
    const symptoms = find(schema)?.map(({ database, sql, ...symptom }) => ({
      ...symptom,
      ...(sql !== undefined && sqlFix(snapshot, member, { fix: symptom.fix, sql, database })),
    }));
    return symptoms?.length === 0 && schema.unchecked.length > 0 ? undefined : symptoms;
  });
}

function usedSequence(sequence: SequenceFacts): SchemaSymptom {
  const { database, name, columns, percent } = sequence;
  const [fullest] = columns;
  const range =
    fullest?.percent === percent ? `the range of ${fullest.type} column ${fullest.table}.${fullest.name}` : 'its range';
  return {
    database,
    topic: `sequence ${sequence.oid} ${database}`,
    summary: `sequence ${name} in database ${database} has used ${percent}% of ${range}${percent >= 100 ? ', so inserts fail' : ''}`,
    evidence: [
      `it has reached ${sequence.last_value}, and its own limit is ${sequence.limit}`,
      ...columns.map((column) => `${column.table}.${column.name} stores its values as ${column.type}`),
    ],
    ...widening(sequence),
  };
}

function widening(sequence: SequenceFacts): Pick<SchemaSymptom, 'fix' | 'sql'> {
  const { name, columns, limit, own_percent: ownPercent, is_descending: isDescending } = sequence;
  const statements = columns.map((column) => `ALTER TABLE ${column.table} ALTER COLUMN ${column.name} TYPE bigint`);
  if (ownPercent > 0 && !BIGINT_LIMITS.has(limit))
    statements.push(`ALTER SEQUENCE ${name} AS bigint NO ${isDescending ? 'MINVALUE' : 'MAXVALUE'}`);
  if (statements.length === 0)
    return { fix: 'No sequence can be wider. Move it to an unused range with ALTER SEQUENCE ... RESTART WITH.' };
  const analyses = new Set(columns.map(({ table }) => `ANALYZE ${table}`));
  const sql = ['SET lock_timeout = 5000', ...statements, ...analyses].join('; ');
  if (columns.length === 0)
    return { fix: 'Raise the limit, if the application can handle larger values. That takes only a moment.', sql };
  // Not offered as a kornakctl command, which runs as the superuser: ALTER TABLE runs the functions in a table's constraints with the caller's rights.
  return {
    fix: `Change the type to bigint ${sequence.percent >= 100 ? 'now' : 'at a quiet time'}. That blocks all reads and writes of each table while it is rewritten, and needs room for a copy. For a large table, first run "kornakctl alerts runbook sequence_limit". Log in to database ${sequence.database} as the owner of the tables, not as a superuser, and run "${sql};"`,
  };
}

function invalidIndex({
  database,
  name,
  table,
  is_unique: isUnique,
  is_leftover: isLeftover,
}: InvalidIndex): SchemaSymptom {
  const summary = `index ${name} on ${table} in database ${database} is invalid`;
  if (isLeftover) {
    const evidence = ['an interrupted REINDEX or DROP INDEX has left it behind'];
    return {
      database,
      summary,
      evidence,
      fix: 'Drop it. Reads and writes continue.',
      sql: `DROP INDEX CONCURRENTLY ${name}`,
    };
  }
  return {
    database,
    summary: isUnique ? `unique ${summary}, so the table may accept duplicates` : `${summary}, so no query uses it`,
    evidence: ['no session is building it, and CREATE INDEX IF NOT EXISTS skips it'],
    fix: `${isUnique ? 'Remove any duplicate rows, and rebuild' : 'Rebuild'} it. Reads and writes continue. If it is not needed, drop it instead.`,
    sql: `REINDEX INDEX CONCURRENTLY ${name}`,
  };
}
