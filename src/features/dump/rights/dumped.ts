// Reads the owners and grants that a dump would set. A copy with a new owner does not load them, but must not be more open. Pure.
import type { Entries } from '../../import/load/archive.ts';
import { unquoted } from '../request.ts';

/** For a relation or a function, `key` has its schema and its name without arguments. */
interface Subject {
  readonly kind: string;
  readonly key: string;
  /** As the dump has it, for SQL. */
  readonly object: string;
}

export interface DumpedGrant extends Subject {
  readonly isRevoked: boolean;
  /** Such as `SELECT,INSERT`, `ALL` or `SELECT(name)`. */
  readonly privileges: string;
  /** Null for PUBLIC. */
  readonly role: string | null;
}

export interface DumpedRights {
  /** In the order in which they apply. */
  readonly grants: readonly DumpedGrant[];
  readonly owners: readonly (Subject & { readonly owner: string })[];
  /** The default privileges on functions. `scope` is empty, or an IN SCHEMA clause. */
  readonly futureRoutines: readonly (Pick<DumpedGrant, 'isRevoked' | 'role'> & { readonly scope: string })[];
}

const PART = String.raw`(?:"[^"]*")+|[^\s";.(]+`;
const TEXT = String.raw`(?:"[^"]*"|[^";\n])+?`;
const ROLE = String.raw`(?:TO|FROM) (${PART})(?: WITH GRANT OPTION)?;\r?$`;
const QUALIFIED = new RegExp(String.raw`^(?:(${PART})\.)?(${PART})`);
const GRANT = new RegExp(
  `^(GRANT|REVOKE) (${TEXT}) ON (TABLE|SEQUENCE|SCHEMA|FUNCTION|PROCEDURE) (${TEXT}) ${ROLE}`,
  'gm',
);
const OWNER = new RegExp(
  String.raw`^ALTER (?:MATERIALIZED )?(TABLE|VIEW|FUNCTION|PROCEDURE) (${TEXT}) OWNER TO (${PART});\r?$`,
  'gm',
);
const FUTURE = new RegExp(
  `^ALTER DEFAULT PRIVILEGES FOR ROLE (?:${PART}) (IN SCHEMA (?:${PART}) )?(GRANT|REVOKE) ALL ON FUNCTIONS +${ROLE}`,
  'gm',
);

/** For awk, after a rule that skips the data of COPY: prints the statements of a plain script that `dumpedRights` reads. */
export const RIGHTS_LINES = String.raw`/^-- (Data for )?Name: / { acl = /; Type: (DEFAULT )?ACL;/ && !/^-- Name: LARGE OBJECT/ }
  acl && !/^--/ && NF || /^ALTER (TABLE|VIEW|MATERIALIZED VIEW|FUNCTION|PROCEDURE) .* OWNER TO .*;\r?$/ { print; next }`;

/** The same for an archive. An object's owner is set by the last statement of its entry. */
export function rightsText(entries: Entries): string {
  return entries
    .map(({ type, sql }) => (type.endsWith('ACL') ? sql : ([...sql.matchAll(OWNER)].at(-1)?.[0] ?? '')))
    .join('\n');
}

export function keyOf(schema: string, name: string): string {
  return JSON.stringify([schema, name]);
}

/** Before version 10.3, pg_dump did not qualify names. Their schema is taken to be public. */
function subjectOf(type: string, object: string): Subject {
  const [, schema, name = ''] = QUALIFIED.exec(object) ?? [];
  if (type === 'SCHEMA') return { kind: type, key: unquoted(name), object };
  return {
    kind: /FUNCTION|PROCEDURE/.test(type) ? 'ROUTINE' : 'TABLE',
    key: keyOf(unquoted(schema ?? 'public'), unquoted(name)),
    object: schema === undefined ? `public.${object}` : object,
  };
}

function roleOf(name: string): string | null {
  return name === 'PUBLIC' ? null : unquoted(name);
}

export function dumpedRights(text: string): DumpedRights {
  return {
    grants: [...text.matchAll(GRANT)].map(([, verb, privileges = '', type = '', object = '', role = '']) => ({
      ...subjectOf(type, object),
      isRevoked: verb === 'REVOKE',
      privileges,
      role: roleOf(role),
    })),
    owners: [...text.matchAll(OWNER)].map(([, type = '', object = '', owner = '']) => ({
      ...subjectOf(type, object),
      owner: unquoted(owner),
    })),
    futureRoutines: [...text.matchAll(FUTURE)].map(([, scope = '', verb, role = '']) => ({
      scope,
      isRevoked: verb === 'REVOKE',
      role: roleOf(role),
    })),
  };
}

/** Whether the statement is about this privilege on the whole object. */
export function covers({ privileges }: DumpedGrant, privilege: string): boolean {
  return !privileges.includes('(') && (privileges === 'ALL' || privileges.split(',').includes(privilege));
}
