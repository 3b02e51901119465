/** A digest of all rows in all tables of a run. */
export const ALL_ROWS = `select md5(coalesce((select string_agg(chaos::text, ',' order by id) from chaos), '')
  || '/' || coalesce((select string_agg(lists::text, ',' order by key) from lists), '')) as digest`;

/** `digests` maps standby names to their digests. */
export function unequalTo(
  primary: { readonly name: string; readonly digest: string },
  digests: ReadonlyMap<string, string>,
): readonly string[] {
  return [...digests]
    .filter(([, digest]) => digest !== primary.digest)
    .map(([name]) => `${name} has different rows from ${primary.name}`);
}
