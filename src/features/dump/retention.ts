import type { Dump } from './status.ts';

/**
 * The dumps that are no longer needed. Each database counts by itself, so dumps of one database never push out those of another.
 * A database that has been dropped keeps its last dumps until `count` complete ones have been taken since.
 */
export function expiredDumps(
  dumps: readonly Dump[],
  count: number,
  wanted: readonly string[],
  existing: readonly string[],
): readonly Dump[] {
  const has = ({ databases }: Dump, name: string): boolean => databases.some((each) => each.name === name);
  return dumps.filter((dump, index) => {
    const newer = dumps.slice(index + 1);
    const isComplete = (each: Dump): boolean => wanted.every((name) => has(each, name));
    const isReplaced = (name: string): boolean =>
      newer.filter((each) => has(each, name) || (!existing.includes(name) && isComplete(each))).length >= count;
    return dump.databases.every(({ name }) => isReplaced(name));
  });
}
