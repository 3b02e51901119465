// Divides an archive into several runs of pg_restore, where some of its owners have fewer rights than when it was taken. Pure.
import { entriesOf } from '../import/staging/archive.ts';

interface Pass {
  /** For `pg_restore --use-list`. */
  list: string;
  /** Its objects go to the superuser, because no other role may own them. */
  readonly isOwnerless: boolean;
}

const SUPERUSER_ONLY = /^(EVENT TRIGGER|FOREIGN DATA WRAPPER) /;

/**
 * `contents` is the output of `pg_restore --list`, and `wanted` lists some of its entries. The passes keep their order. `refresh` lists
 * the data of materialized views, which must wait until the `limited` roles have been replaced or have got their privileges.
 */
export function passesOf(
  contents: string,
  wanted: string,
  limited: readonly string[],
): { readonly passes: readonly Pass[]; readonly refresh: string } {
  if (limited.length === 0) return { passes: [{ list: wanted, isOwnerless: false }], refresh: '' };
  const ids = new Set<string>(wanted.match(/^\d+/gm) ?? []);
  const passes: Pass[] = [];
  let refresh = '';
  for (const { id, text } of entriesOf(contents).filter((entry) => ids.has(entry.id))) {
    const isOwnerless = SUPERUSER_ONLY.test(text) && limited.some((name) => text.endsWith(` ${name}`));
    const last = passes.at(-1);
    if (text.startsWith('MATERIALIZED VIEW DATA ')) refresh += `${id}\n`;
    else if (last !== undefined && last.isOwnerless === isOwnerless) last.list += `${id}\n`;
    else passes.push({ list: `${id}\n`, isOwnerless });
  }
  return { passes, refresh };
}
