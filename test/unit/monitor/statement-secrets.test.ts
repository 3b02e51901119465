import { expect, test } from 'vitest';
import {
  withoutLoggedSecrets,
  withoutSecretText,
  withoutStatementSecrets,
} from '../../../src/features/monitor/secrets.ts';
import { withMaskedQueries } from '../../../src/features/monitor/stats/collect-stats.ts';
import { KNOWN_SECRETS, newlyShown, noisyText, passwordStatement } from '../../support/password-statements.ts';

const SEEDS = Array.from({ length: 2_000 }, (_, seed) => seed);
const inView = (query: string): string => withMaskedQueries({ rows: [{ query }] }, []).rows[0]?.query ?? '';

test('a statement that mentions a password shows none of its strings', () => {
  expect(SEEDS.map((seed) => inView(passwordStatement(seed))).filter((text) => text.includes('hidden'))).toEqual([]);
});

test('that also holds if PostgreSQL has truncated it anywhere after the mention', () => {
  for (const seed of SEEDS.slice(0, 100)) {
    const text = `/* password */ ${passwordStatement(seed)}`;
    for (let length = 15; length < text.length; length += 1)
      expect(inView(text.slice(0, length))).not.toContain('hidden');
  }
});

test('a mention beyond the length that is shown counts', () => {
  const shown = inView(`select 'hidden', ${'a, '.repeat(2_000)} password from users`);
  expect(shown).not.toContain('hidden');
  expect(shown).toHaveLength(4_000);
});

test.each([
  'ERROR:  oops\nSTATEMENT:  ',
  "LOG:  it's slow: 12 ms  statement: ",
  'LOG:  execute <unnamed>: ',
  'CONTEXT:  SQL statement "',
  'DETAIL:  Process 12 waits.\n\tProcess 12: ',
  'DETAIL:  Failed process was running: ',
])('a log shows no string of a statement after %j', (start) => {
  const entries = SEEDS.slice(0, 300).map((seed) => withoutLoggedSecrets(start + passwordStatement(seed), []));
  expect(entries.filter((text) => text.includes('hidden'))).toEqual([]);
});

test.each(['ОШИБКА:  сбой\nОПЕРАТОР:  ', 'INSTRUCTION :  ', 'LOG:  Anweisung: ', 'LOG:  Dauer: 12 ms  Anweisung: '])(
  'neither does a log in another language, after %j',
  (start) => {
    for (const text of [
      "SET app.db_password TO 'hidden'",
      'SET app.api_key TO hidden',
      'SET app.signing_key = hidden',
      `alter server a options (set "password" 'hidden')`,
    ])
      expect(withoutLoggedSecrets(start + text, [])).not.toContain('hidden');
  },
);

test.each([
  'set app.db_password to hidden',
  'set app.db_password to "hidden"',
  'create role a password /* b */ "hidden"',
  `alter database a set "app.jwt_secret" to 'hidden'`,
  'alter role a set app.signing_key = hidden',
  `create server a foreign data wrapper b options (api_key 'hidden')`,
  `create user mapping for a server b options (secret 'hidden')`,
  `insert into sessions (id, "refreshToken") values (1, 'hidden')`,
  'update clients set api_key = "hidden"',
  `copy a to program 'curl -T - -u backup:hidden https://example.org'`,
])('hides the value in %s', (text) => expect(inView(text)).not.toContain('hidden'));

test.each([
  [
    `create user mapping for a server b options ("user" 'c', "password" 'd')`,
    `create user mapping for a server b options ("user" '***', "password" '***')`,
  ],
  [
    "select id, password from users where name = 'a' limit 1",
    "select id, password from users where name = '***' limit 1",
  ],
  ['select "u"."password", "u"."id" from u where id = $1 /* app:shop */', undefined],
  [
    'select 1 from f join d on f.date_key = d.date_key and "f"."item_key" = "d"."item_key" and a_key = b_key',
    undefined,
  ],
  ["select tokens, secretary from a where b_keyword = 'c'", undefined],
  ["select * from passengers where name = 'a' and bypass", undefined],
])('keeps the rest of %s', (text, shown) => expect(inView(text)).toBe(shown ?? text));

test.each([
  'FATAL:  password authentication failed for user "a"',
  "the superuser's password differs from the member's file",
  "STATEMENT:  select 'a'",
])('a log keeps %s', (entry) => expect(withoutLoggedSecrets(entry, [])).toBe(entry));

test('hiding the strings reveals no other secret', () => {
  for (const text of SEEDS.map(noisyText))
    for (const mask of [withoutStatementSecrets, withoutLoggedSecrets])
      expect(newlyShown(mask(text, KNOWN_SECRETS), withoutSecretText(text, KNOWN_SECRETS)), text).toEqual([]);
});
