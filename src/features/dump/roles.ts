// Picks statements from the output of `pg_dumpall --roles-only`.

const NAME = String.raw`("(?:[^"]|"")+"|[^\s";]+)`;
/** One statement, whose quoted parts may have semicolons and line breaks. */
const STATEMENT = /^(?:CREATE|ALTER|GRANT|COMMENT) (?:[^;'"]|'[^']*'|"[^"]*")*;/gm;
const ROLE = new RegExp(`^(?:CREATE|ALTER|COMMENT ON) ROLE ${NAME}`);
const MEMBERSHIP = new RegExp(`^GRANT ${NAME} TO ${NAME}`);

function unquoted(name: string): string {
  return name.startsWith('"') ? name.slice(1, -1).replaceAll('""', '"') : name;
}

/** Creates the roles that do not exist, with their memberships. Existing roles keep their passwords and privileges. */
export function missingRoles(
  script: string,
  existing: ReadonlySet<string>,
): { readonly names: readonly string[]; readonly statements: readonly string[] } {
  const subjectOf = (text: string): string => unquoted(ROLE.exec(text)?.[1] ?? MEMBERSHIP.exec(text)?.[2] ?? '');
  const all = script.match(STATEMENT) ?? [];
  const created = all.filter((text) => text.startsWith('CREATE ROLE ')).map(subjectOf);
  const names = created.filter((name) => !existing.has(name));
  return { names, statements: all.filter((text) => names.includes(subjectOf(text))) };
}
