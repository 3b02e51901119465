import { spacedJson } from '../../core/layout/compact-json.ts';
import { oneLine } from '../../core/basics/one-line.ts';
import { csvText } from './csv.ts';
import type { Format } from './format.ts';
import { type Column, prettyTable } from './pretty-table.ts';
import { yamlBlock } from '../../config/yaml/yaml-text.ts';

/** A cell's value in each output format. */
export interface Cell {
  readonly pretty: string;
  readonly tsv: string;
  /** If undefined, the field is omitted from JSON and YAML. */
  readonly data: unknown;
}

export interface Rows {
  readonly columns: readonly Column[];
  /** Column names for formats other than pretty. They default to the titles. */
  readonly names?: readonly string[];
  readonly rows: readonly (readonly Cell[])[];
  readonly title?: string;
}

/** The result has no trailing newline. */
export function printedRows(format: Format, { columns, names, rows, title }: Rows, delimiter = '\t'): string {
  if (format === 'pretty')
    return prettyTable(
      columns,
      rows.map((row) => row.map(({ pretty }) => pretty.split('\n').map(oneLine).join('\n'))),
      title,
    );
  const keys = names ?? columns.map((column) => column.title);
  if (format === 'csv') return csvText([keys, ...rows.map((row) => row.map(({ tsv }) => tsv))]);
  if (format === 'tsv')
    return [keys, ...rows.map((row) => row.map(({ tsv }) => oneLine(tsv)))]
      .map((line) => line.join(delimiter))
      .join('\n');
  const records = rows.map((row) => Object.fromEntries(keys.map((key, index) => [key, row[index]?.data])));
  if (format === 'json') return spacedJson(records);
  return yamlBlock(records.map(withoutGaps)).trimEnd();
}

function withoutGaps(record: Readonly<Record<string, unknown>>): Readonly<Record<string, unknown>> {
  return Object.fromEntries(Object.entries(record).filter(([, value]) => value !== undefined));
}

export function cell(value: string | number): Cell {
  return { pretty: String(value), tsv: String(value), data: value };
}

/** A cell that JSON and YAML omit when it is empty. */
export function optionalCell(value: string | number): Cell {
  return { pretty: String(value), tsv: String(value), data: value === '' ? undefined : value };
}

/** For a script: the named fields of each item, as they are in the command's JSON document. */
export function printedFields<Name extends string>(
  format: Format,
  names: readonly Name[],
  items: readonly Readonly<Record<NoInfer<Name>, string | number>>[],
): string {
  const rows = items.map((item) => names.map((name) => cell(item[name])));
  return printedRows(format, { columns: names.map((title) => ({ title })), rows });
}
