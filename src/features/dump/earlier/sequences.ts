// Moves the sequences of a table that returns past the values that they issued after the target. Other tables may still have those.
import { literal } from '../../../core/model/sql-quote.ts';
import type { Query } from '../../feature.ts';
import { selectRows } from '../../query.ts';
import type { Relation } from '../table/parts.ts';

/** For the values that no column shows, such as those in an order confirmation or in a table without a foreign key. */
export const SEQUENCE_MARGIN = 100_000;

interface Sequence {
  readonly name: string;
  /** The columns that it fills, and those that refer to one of them. */
  readonly columns: readonly { readonly relation: string; readonly name: string }[];
}

const SEQUENCES = `WITH filled(sequence, relation, number) AS (
    SELECT objid, refobjid, refobjsubid::int2 FROM pg_depend
      WHERE classid = 'pg_class'::regclass AND refclassid = classid AND objid = ANY ($1) AND refobjsubid > 0
    UNION SELECT refobjid, adrelid, adnum FROM pg_depend JOIN pg_attrdef d ON (d.tableoid, d.oid) = (classid, objid)
      WHERE refclassid = 'pg_class'::regclass AND refobjid = ANY ($1)
  ), used AS (
    TABLE filled UNION SELECT sequence, conrelid, conkey[array_position(confkey, number)]
      FROM filled JOIN pg_constraint ON confrelid = relation AND number = ANY (confkey) AND conparentid = 0
  )
  SELECT sequence::regclass::text AS name, json_agg(json_build_object('relation', relation::regclass::text, 'name', attname)) AS columns
  FROM used JOIN pg_attribute ON (attrelid, attnum) = (relation, number) GROUP BY sequence`;

/** Runs in the copy. Returns statements for the live database, in which some of the columns may be gone. */
export async function sequenceSteps(query: Query, parts: readonly Relation[]): Promise<readonly string[]> {
  const oids = parts.flatMap(({ oid, kind }) => (kind === 'S' ? oid : []));
  return (await selectRows<Sequence>(query, SEQUENCES, [oids])).map(advance);
}

/** It counts in steps of the sequence, which may descend. The margin also spares a column whose type is narrower than the sequence's. */
function advance({ name, columns }: Sequence): string {
  const block = `DECLARE s record; c record; latest numeric; seen numeric; behind numeric := 0; ends numeric[]; room numeric;
    BEGIN
      SELECT * INTO s FROM pg_sequence WHERE seqrelid = ${literal(name)}::regclass;
      SELECT last_value INTO latest FROM ${name};
      ends := ARRAY[CASE WHEN s.seqincrement > 0 THEN s.seqmax ELSE s.seqmin END];
      FOR c IN SELECT attrelid::regclass AS relation, attname, attlen
        FROM json_to_recordset(${literal(JSON.stringify(columns))}) u(relation text, name text)
          JOIN pg_attribute ON attrelid = to_regclass(u.relation) AND attname = u.name JOIN pg_type t ON t.oid = atttypid
        WHERE coalesce(nullif(typbasetype, 0), t.oid)::regtype = ANY ('{int2, int4, int8, numeric}'::regtype[])
      LOOP
        EXECUTE format('SELECT %s(%I) FROM %s WHERE %2$I BETWEEN %4$s AND %5$s',
          CASE WHEN s.seqincrement > 0 THEN 'max' ELSE 'min' END, c.attname, c.relation, s.seqmin, s.seqmax) INTO seen;
        behind := greatest(behind, ceil((seen - latest) / s.seqincrement));
        IF c.attlen IN (2, 4) THEN ends := ends || sign(s.seqincrement::numeric) * (2::numeric ^ (8 * c.attlen - 1) - 1); END IF;
      END LOOP;
      behind := least(behind, div(ends[1] - latest, s.seqincrement));
      SELECT min(steps) INTO room FROM unnest(ends) e, LATERAL (SELECT div(e - latest, s.seqincrement) - behind) r(steps) WHERE steps >= 0;
      PERFORM setval(s.seqrelid, (latest + s.seqincrement * (behind + least(${SEQUENCE_MARGIN}, div(room, 10))))::bigint);
    END`;
  return `DO ${literal(block)};`;
}
