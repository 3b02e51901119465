// What the plan says about the data that the import will not copy.
import { sizeText } from '../../../core/model/units.ts';
import { IMPORT_ERRORS } from '../../../errors/features/import.ts';
import type { Query } from '../../feature.ts';
import type { ImportPlan } from '../api.ts';
import { ifAny } from '../lists.ts';
import { describeUncompared } from './compare.ts';
import { holdsRows, readInventory, type Relation } from './inventory.ts';
import { type Choices, type RelationFinding, isOmitted, problemsOf } from './verdict.ts';

export type Preview = Pick<ImportPlan, 'left_out' | 'notes' | 'problems'>;

const withSize = ({ name, bytes }: Relation): string => `${name} (${sizeText(bytes)})`;

export async function previewSkipped(choices: Choices, source: Query): Promise<Preview> {
  const all = await readInventory(source);
  const tables = all.filter((relation) => holdsRows(relation) && relation.bytes > 0 && !relation.isBuiltIn);
  const relations = tables.filter((table) => isOmitted(choices, table));
  const internal = tables.filter((it) => it.extension !== null && it.filter === null && !isOmitted(choices, it));
  const known = new Set(
    all.flatMap(({ name, schema, generated }) => [name, schema, ...generated.map((it) => it.name)]),
  );
  const findings: RelationFinding[] = [];
  for (const theirs of relations) findings.push(await describeUncompared(choices, source, { theirs, ours: undefined }));
  return {
    left_out: ifAny(relations.map(withSize), (names) => `the rows of ${names}`),
    notes: ifAny(
      internal.map(withSize),
      (names) =>
        `These tables belong to extensions, and pg_dump skips them: ${names}. ` +
        'Unless the extensions create the same rows here, the import stops before its copy.',
    ),
    problems: [
      ...ifAny(
        (choices.request.accept_missing ?? []).filter((name) => !known.has(name)),
        (names) =>
          IMPORT_ERRORS.usage({
            reason: `--accept-missing takes SCHEMA, SCHEMA.NAME or a generated SCHEMA.TABLE.COLUMN, and the source has no data in ${names}`,
          }),
      ),
      ...problemsOf(choices, { relations, findings, durationMs: 0 }),
    ],
  };
}
