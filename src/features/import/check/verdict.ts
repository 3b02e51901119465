// Decides whether each relation has arrived, and whether the import may report success. Pure.
import { sizeText } from '../../../core/model/units.ts';
import { IMPORT_ERRORS } from '../../../errors/features/import.ts';
import type { Problem } from '../../../errors/problem.ts';
import { Refusal } from '../../../system/refusal.ts';
import { shellCommand } from '../../../system/shell-quote.ts';
import type { Compared, ImportRequest, Unequal } from '../api.ts';
import { ifAny } from '../lists.ts';
import { byKey, holdsRows, type Relation } from './inventory.ts';
import type { Checksums } from './measure.ts';

/** What was found about one relation. */
export interface RelationFinding extends Pick<Unequal, 'rows' | 'source_rows' | 'detail'> {
  readonly key: string;
  readonly state: Unequal['state'] | 'equal';
  /** Whether data may be missing here, which the user must accept. */
  readonly isLoss: boolean;
  /** The source's checksum. */
  readonly checksum?: string;
  /** The source's sums of the generated columns. */
  readonly sums?: Checksums['generated'];
  /** The qualified names of the generated columns that differ, if nothing else does. */
  readonly recomputed?: readonly string[];
  /** The finding holds for as long as the relation has this stamp. */
  readonly stamp?: string | undefined;
}

/** A relation of the source, and its copy if there is one. */
export interface Pair {
  readonly theirs: Relation;
  readonly ours: Relation | undefined;
}

export interface Check {
  /** The source's relations. One without a finding counts as lost. */
  readonly relations: readonly Relation[];
  /** Of two about one relation, the later one counts. */
  readonly findings: readonly RelationFinding[];
  readonly durationMs: number;
}

/** What the user has asked for, and what is left out by design. */
export interface Choices {
  readonly request: Pick<ImportRequest, 'accept_missing' | 'exclude_schemas' | 'exclude_extensions'>;
  readonly survey: {
    readonly excludedRelations: readonly string[];
    readonly signature: { readonly omittedSchemas: readonly string[] };
    readonly omittedExtensions: readonly string[];
  };
}

/** Whether it is left out by name, or with its schema or extension. */
export function isOmitted({ survey }: Choices, { name, schema, extension }: Relation): boolean {
  if (survey.signature.omittedSchemas.includes(schema) || survey.excludedRelations.includes(name)) return true;
  return extension !== null && survey.omittedExtensions.includes(extension.name);
}

/** Whether the import does not try to copy it. */
export function isSkipped(choices: Choices, relation: Relation): boolean {
  const { extension, filter, isBuiltIn = false } = relation;
  return isOmitted(choices, relation) || (extension !== null && filter === null) || isBuiltIn;
}

export function isExcluded({ request, survey }: Choices, { name, schema, extension }: Relation): boolean {
  return [
    request.exclude_schemas?.includes(schema),
    request.exclude_extensions?.includes(extension?.name ?? ''),
    survey.excludedRelations.includes(name),
  ].includes(true);
}

/** A schema's name accepts only what is skipped in it, so that it cannot hide a faulty copy of another table. */
function isAccepted(choices: Choices, relation: Relation & RelationFinding): boolean {
  const names = choices.request.accept_missing ?? [];
  if (isExcluded(choices, relation) || names.includes(relation.name)) return true;
  if (relation.recomputed?.every((name) => names.includes(name)) === true) return true;
  return names.includes(relation.schema) && isSkipped(choices, relation);
}

/** Why its two sides cannot be compared. */
export function obstacleOf({ theirs, ours }: Pair): string | undefined {
  if (ours === undefined) return 'left out';
  if (theirs.kind === 'materialized_view') return undefined;
  if (!theirs.isReadable) return 'the user may not read it at the source';
  if (!ours.isReadable) return 'the owner may not read it here';
  const hasColumns =
    theirs.columns.every((name) => ours.columns.includes(name)) &&
    theirs.generated.every(({ column }) => ours.generated.some((it) => it.column === column));
  return hasColumns ? undefined : 'it has other columns here';
}

/** For a pair that has an obstacle. Of what is skipped, only rows count as a loss. */
export function judgeUncompared(choices: Choices, pair: Pair, sourceRows: number | undefined): RelationFinding {
  const { theirs, ours } = pair;
  return {
    key: theirs.key,
    state: ours === undefined ? 'left_out' : 'unchecked',
    isLoss: !isSkipped(choices, theirs) || (holdsRows(theirs) && sourceRows !== 0),
    source_rows: sourceRows,
    detail: [obstacleOf(pair), ...(sourceRows === undefined ? [] : [`${sourceRows} rows`])].join(', '),
  };
}

/** The rows that come with an extension, such as PostGIS's coordinate systems, may differ between its versions. */
export function judgeRows({ theirs, ours }: Pair, source: Checksums, found: Checksums): RelationFinding {
  const expected = Number.parseInt(source.checksum, 10);
  const rows = Number.parseInt(found.checksum, 10);
  const known = { key: theirs.key, checksum: source.checksum, sums: source.generated, rows, source_rows: expected };
  if (source.checksum === found.checksum) {
    const other = theirs.generated.filter(({ column }) => source.generated?.[column] !== found.generated?.[column]);
    if (other.length === 0) return { ...known, state: 'equal', isLoss: false, detail: '' };
    const detail = `other generated values in ${other.map(({ column }) => column).join(', ')}`;
    return { ...known, state: 'different', isLoss: true, detail, recomputed: other.map(({ name }) => name) };
  }
  const detail = rows === expected ? 'other values' : `${rows} rows instead of ${expected}`;
  if (!theirs.isBuiltIn) return { ...known, state: 'different', isLoss: true, detail };
  const isLoss = theirs.extension?.version === ours?.extension?.version;
  return { ...known, state: 'different', isLoss, detail: `${detail} in the extension's own data` };
}

/** The source's view may be stale, so only an empty result is suspect. */
export function judgeView(
  { key }: Relation,
  sourceRows: number | undefined,
  rows: number | undefined,
): RelationFinding {
  const detail = `${rows ?? 'unknown'} rows here and ${sourceRows ?? 'unknown'} at the source`;
  return { key, state: 'refreshed', isLoss: rows === 0 && sourceRows !== 0, rows, source_rows: sourceRows, detail };
}

/** A source that is in use can advance a sequence while it is copied, so it is read before and after. */
export function judgeSequence({ key }: Relation, before: bigint, here: bigint, after: bigint): RelationFinding {
  if (here === after) return { key, state: 'equal', isLoss: false, detail: '' };
  const isBetween = (here - before) * (after - here) >= 0n;
  const detail = `next value ${here} instead of ${after}${isBetween ? ', because the source is in use' : ''}`;
  return { key, state: 'different', isLoss: !isBetween, detail };
}

function entriesOf({ relations, findings }: Check): readonly (Relation & RelationFinding)[] {
  const found = byKey(findings);
  const unchecked = { state: 'unchecked', isLoss: true, detail: 'not compared' } as const;
  return relations
    .map((relation) => ({ ...relation, ...(found.get(relation.key) ?? unchecked) }))
    .toSorted((a, b) => Number(a.name > b.name) - Number(a.name < b.name));
}

export function unequalText({ name, detail, bytes }: Pick<Unequal, 'name' | 'detail' | 'bytes'>): string {
  return `${name} (${detail}; ${sizeText(bytes)})`;
}

/** The losses that the user has not accepted. */
export function problemsOf(choices: Choices, check: Check): readonly Problem[] {
  const lost = entriesOf(check).filter((entry) => entry.isLoss && !isAccepted(choices, entry));
  const skipped = lost.filter((entry) => isSkipped(choices, entry));
  const emptied = lost.filter((entry) => entry.state === 'refreshed' && !skipped.includes(entry));
  const faulty = lost.filter((entry) => entry.state !== 'refreshed' && !skipped.includes(entry) && !entry.recomputed);
  const recomputed = lost.flatMap((entry) => (skipped.includes(entry) ? [] : (entry.recomputed ?? [])));
  const nameOf = ({ name, schema }: Relation): string =>
    choices.survey.signature.omittedSchemas.includes(schema) ? schema : name;
  const options = (entries: readonly Relation[]): string =>
    [...new Set(entries.map((entry) => shellCommand('--accept-missing', nameOf(entry))))].join(' ');
  return [
    ...ifAny(faulty.map(unequalText), (tables) => IMPORT_ERRORS.differs({ tables })),
    ...ifAny(recomputed, (columns) =>
      IMPORT_ERRORS.generatedDiffers({
        columns,
        options: recomputed.map((name) => shellCommand('--accept-missing', name)).join(' '),
      }),
    ),
    ...ifAny(skipped.map(unequalText), (objects) => IMPORT_ERRORS.notCopied({ objects, options: options(skipped) })),
    ...ifAny(emptied.map(unequalText), (views) => IMPORT_ERRORS.viewEmptied({ views, options: options(emptied) })),
  ];
}

export function summaryOf(check: Check): Compared {
  const entries = entriesOf(check);
  const equal = entries.filter((entry) => entry.state === 'equal' && !entry.isBuiltIn);
  const tables = equal.filter(holdsRows);
  return {
    tables: tables.length,
    rows: tables.reduce((sum, { rows = 0 }) => sum + rows, 0),
    sequences: equal.length - tables.length,
    duration_ms: Math.round(check.durationMs),
    unequal: entries.flatMap(({ name, kind, state, bytes, rows, source_rows, detail }) =>
      state === 'equal' ? [] : { name, kind, state, bytes, rows, source_rows, detail },
    ),
  };
}

/** Returns what to report. Throws Refusal for a loss that the user has not accepted. */
export function verdictOf(choices: Choices, check: Check): Compared {
  const [problem] = problemsOf(choices, check);
  if (problem !== undefined) throw new Refusal(problem);
  return summaryOf(check);
}
