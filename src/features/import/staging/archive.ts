// Restores an archive from pg_dump as the database's owner, without what only a superuser could create.
import { join } from 'node:path';
import { writeFileIfChanged } from '../../../system/write-file.ts';
import { AUTH_USER } from '../../routing/pgbouncer/auth-sql.ts';
import { type Command, type LoadTarget, runPipeline } from '../target.ts';
import { asOwner, type Loader } from './staging.ts';

export interface ArchiveEntry {
  readonly id: string;
  /** The OIDs of its catalog and of itself. The first is 0 for an addition to another object, such as a comment. */
  readonly object: string;
  /** Its type, schema, name and owner. */
  readonly text: string;
  readonly needs: readonly string[];
}

export interface Selection {
  readonly entries: readonly ArchiveEntry[];
  /** pg_restore's arguments for all of the entries. */
  readonly args: readonly string[];
  /** The same for some of them, valid until the next call. */
  readonly argsFor: (entries: readonly ArchiveEntry[]) => Promise<readonly string[]>;
  /** What is left out without having been asked for. */
  readonly omitted: readonly string[];
}

const ENTRY = /^(\d+); (\d+ \d+) (.*)(?:\n;\tdepends on:(.*))?/gm;

/** The types of objects that are left out, as a pattern. */
export const OMITTED_TYPES =
  'EVENT TRIGGER|FOREIGN DATA WRAPPER|SERVER|USER MAPPING|FOREIGN TABLE|PUBLICATION|SUBSCRIPTION';

/** Parses the output of `pg_restore --list`. */
export function entriesOf(list: string): readonly ArchiveEntry[] {
  return [...list.matchAll(ENTRY)].map(([, id = '', object = '', text = '', needs = '']) => ({
    id,
    object,
    text,
    needs: needs.split(' '),
  }));
}

export function restoreOptions({ owner }: Loader): readonly string[] {
  return ['--no-owner', '--no-acl', '--no-tablespaces', '--no-security-labels', `--role=${owner}`];
}

export function restoreCommand(target: LoadTarget, loader: Loader, ...args: readonly string[]): Command {
  return {
    words: [target.program('pg_restore'), '--exit-on-error', ...restoreOptions(loader), ...args],
    place: loader.place,
  };
}

function without(objects: ReadonlySet<string>, entries: readonly ArchiveEntry[]): readonly ArchiveEntry[] {
  const ids = new Set(entries.flatMap(({ id, object }) => (objects.has(object) ? id : [])));
  return entries.filter(
    ({ id, object, needs }) => !ids.has(id) && !(object.startsWith('0 ') && needs.some((it) => ids.has(it))),
  );
}

/**
 * Returns pg_restore's arguments for the archive, and the objects that they leave out. Of the objects that depend on those, only
 * views and comments are left out too. Any other, such as a policy, makes the restore fail.
 */
export async function selectEntries(
  target: LoadTarget,
  path: string,
  loader: Loader,
  excludedObjects: ReadonlySet<string> = new Set(),
): Promise<Selection> {
  const words = [target.program('pg_restore'), '--list', '--verbose', path];
  const entries = without(excludedObjects, entriesOf(await runPipeline(target, 'pg_restore', { words })));
  const omitted = new Map<string, string>();
  for (const { id, text, needs } of entries) {
    const isDependent = /^(VIEW|COMMENT) /.test(text) && needs.some((needed) => omitted.has(needed));
    if (isDependent || new RegExp(`^(${OMITTED_TYPES}) `).test(text)) omitted.set(id, text);
  }
  const excluded = [AUTH_USER, ...(entries.some(({ text }) => text.trim() === 'EXTENSION - pg_cron') ? ['cron'] : [])];
  const existing = await asOwner(target, loader, (query) => query('select nspname from pg_namespace'));
  const skipped = [
    'EXTENSION ',
    'COMMENT - EXTENSION ',
    ...[...excluded, ...existing.map(({ nspname }) => String(nspname))].map((name) => `SCHEMA - ${name} `),
    ...excluded.map((name) => `COMMENT - SCHEMA ${name} `),
  ];
  const kept = entries.filter(({ id, text }) => !omitted.has(id) && !skipped.some((start) => text.startsWith(start)));
  const listed = async (file: string, chosen: readonly ArchiveEntry[]): Promise<readonly string[]> => {
    const list = join(target.dir, file);
    await writeFileIfChanged(
      { path: list, mode: 0o600, owner: target.runAs },
      chosen.map(({ id }) => `${id}\n`).join(''),
    );
    return [`--use-list=${list}`, ...excluded.map((name) => `--exclude-schema=${name}`), path];
  };
  return {
    entries: kept,
    args: await listed('entries', kept),
    argsFor: (chosen) => listed('some-entries', chosen),
    omitted: [...omitted.values()]
      .filter((text) => !/^(COMMENT|USER MAPPING|PUBLICATION TABLES?) /.test(text))
      .map((text) => text.replaceAll(/ -(?= )| \S*$/g, '')),
  };
}
