import { existsSync, readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { errorsIn, errorTranslator } from '../../../src/features/history/record/errors.ts';
import { catalogIn, DETAIL_LABEL, ERROR_LABEL, labelIn } from '../../../src/postgres/access/logs/catalogs.ts';
import { entriesIn } from '../../../src/postgres/access/logs/log-entries.ts';

const LANGUAGES = ['de', 'es', 'fr', 'it', 'ja', 'ka', 'ko', 'ru', 'sv', 'uk', 'zh_CN', 'zh_TW'];
const pathOf = (language: string) => `/usr/share/locale/${language}/LC_MESSAGES/postgres-15.mo`;
const SESSION = 'shop@shop 10.0.0.5 ';

type Event = readonly [severity: string, format: string, ...values: string[]];

const EVENTS: readonly Event[] = [
  ['ERROR', 'column "%s" does not exist', 'total'],
  ['ERROR', 'no partition of relation "%s" found for row', 'sales'],
  ['ERROR', 'insert or update on table "%s" violates foreign key constraint "%s"', 'items', 'items_order'],
  ['ERROR', 'cannot execute %s in a read-only transaction', 'INSERT'],
  ['ERROR', 'permission denied for table %s', 'orders'],
  ['ERROR', 'deadlock detected'],
  ['ERROR', 'canceling statement due to statement timeout'],
  ['ERROR', 'cannot cast type %s to %s', 'a', 'b'],
  ['ERROR', 'current transaction is aborted, commands ignored until end of transaction block'],
  ['FATAL', 'password authentication failed for user "%s"', 'shop'],
  ['FATAL', 'database "%s" does not exist', 'old'],
  ['FATAL', 'sorry, too many clients already'],
  ['FATAL', 'terminating connection due to administrator command'],
  ['FATAL', 'the database system is starting up'],
  ['LOG', '%s (PID %d) was terminated by signal %d: %s', 'server process', '77', '9', 'Killed'],
];

/** The log that the server writes with this catalog. */
function logOf(catalog: ReadonlyMap<string, string>): string {
  const translated = (format: string, ...values: string[]) => {
    let next = 0;
    return (catalog.get(format) ?? format)
      .replaceAll('\n', '\n\t')
      .replaceAll(/%(?:(\d)\$)?[sd]/g, (_, at) => values[at ? at - 1 : next++] ?? '');
  };
  const lines = EVENTS.flatMap(([severity, format, ...values]) => {
    const message = `${translated(severity)}:  ${translated(format, ...values.map((value) => translated(value)))}`;
    if (severity === 'LOG') return [message];
    if (severity === 'FATAL') return [SESSION + message];
    return [
      message + translated(' at character %d', '8'),
      `${translated('HINT:  ')}x`,
      `${translated('STATEMENT:  ')}select total -- a\n\tfrom orders`,
    ].map((line) => SESSION + line);
  });
  return lines.map((line) => `2026-05-01 03:00:00.000 UTC [7] ${line}\n`).join('');
}

describe.skipIf(!LANGUAGES.every((language) => existsSync(pathOf(language))))("PostgreSQL's translations", () => {
  test.each(LANGUAGES)('a log in %s has the same errors as in English', (language) => {
    const catalog = new Map(catalogIn(readFileSync(pathOf(language))));
    const english = errorsIn(entriesIn(logOf(new Map()), 'stderr'), []);
    expect(english.errors).toMatchObject({ schema: 1, other: 2, login: 2, crash: 1 });
    expect(english.failed[0]?.statement).toBe('select total -- a\nfrom orders');
    expect(errorsIn(entriesIn(logOf(catalog), 'stderr', errorTranslator(catalog)), [])).toEqual(english);
  });

  test.each(LANGUAGES)('the labels of %s are known without its catalog', (language) => {
    const catalog = new Map(catalogIn(readFileSync(pathOf(language))));
    const labelOf = (english: string) => labelIn(english, catalog.get(english) ?? english)?.[0];
    expect(labelOf('ERROR')).toMatch(ERROR_LABEL);
    expect(labelOf('FATAL')).toMatch(ERROR_LABEL);
    expect(labelOf('DETAIL:  ')).toMatch(DETAIL_LABEL);
  });
});
