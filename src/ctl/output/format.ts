export const FORMATS = ['pretty', 'tsv', 'csv', 'json', 'yaml', 'yml'] as const;

/** How tables are printed. */
export type Format = (typeof FORMATS)[number];

/** The format if it is one that shows only the rows of a command's table. */
export function rowsFormat({
  format = 'pretty',
  json,
}: {
  readonly format?: Format;
  readonly json?: boolean;
}): Format | undefined {
  return json === true || format === 'pretty' ? undefined : format;
}
