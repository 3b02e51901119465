import { type Cell, cell } from '../../output/print-rows.ts';

export type Value = string | number | bigint | boolean | null;

/** The type OIDs of float4 and float8. */
const FLOAT_TYPES: ReadonlySet<number | undefined> = new Set([700, 701]);

/** As in patronictl, a float is a number in JSON and YAML. NaN and Infinity stay text, because JSON has no such numbers. */
export function valueCell(value: Value, typeOid: number | undefined): Cell {
  const text = typeof value === 'boolean' ? (value ? 'True' : 'False') : String(value ?? '');
  const isFloat = value !== null && FLOAT_TYPES.has(typeOid) && Number.isFinite(Number(value));
  return { ...cell(text), data: isFloat ? Number(value) : value };
}
