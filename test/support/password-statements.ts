// Random statements and log entries whose words are all different, so that a test can tell which of them a view shows.
import { Chance } from '../../sim/time/chance.ts';

/** Each `%` is a string, and each `#` a word outside the strings. */
const PASSWORD_FORMS = [
  'alter role # password %',
  'create role # login password /* # */ % valid until %',
  "create role # password -- it's #\n %",
  'create user mapping for # server # options ("user" %, "password" %)',
  'alter user mapping for # server # options (set "password" %)',
  'set #.db_password to %',
  'alter role # set "#.pwd" = %',
  'select set_config(%, %, false) as password',
  'insert into # (#, passwd) values (%, %)',
  'update # set password_hash = crypt(%, gen_salt(%)) where # = %',
  'select # from # where % = "password"',
  'call add_user(#, passphrase => %)',
  'select format(%, %), # || % from # where db_pass is null',
  'select secret=% || #, token = %, # /* /* # */ password */, %',
];

const QUOTINGS = [
  "'#'",
  "'# '' #'",
  "E'#\\'#'",
  "E'#\\\\'",
  "U&'#'",
  '$$# #$$',
  "$t$# $$ ' #$t$",
  "'#'\n'#'",
  "'# \" -- #'",
];
export const KNOWN_SECRETS = ["a known 'secret", 'known-secret'];
/** They make the patterns for other secrets match at odd places. */
const NOISE = [
  ...` , ,#,#,',",'',$$,\\,/*,*/,--,\n,;,=,||,@,%`.split(','),
  ...'password, password ,password=,token=,do ,format(,postgres://#:#@,at or near ",STATEMENT:  '.split(','),
  `md5${'0'.repeat(32)}`,
  ...KNOWN_SECRETS,
];

/** The words in strings start with `hidden`. */
function filled(chance: Chance, form: string): string {
  let count = 0;
  const numbered = (text: string, stem: string): string => text.replaceAll('#', () => `${stem}${(count += 1)}x`);
  return numbered(form, 'word').replaceAll('%', () => numbered(chance.pick(QUOTINGS) ?? '', 'hidden'));
}

export function passwordStatement(seed: number): string {
  const chance = new Chance(seed);
  return filled(chance, Array.from({ length: chance.integer(1, 2) }, () => chance.pick(PASSWORD_FORMS)).join('; '));
}

/** Mostly not valid SQL. */
export function noisyText(seed: number): string {
  const chance = new Chance(seed);
  const parts = Array.from({ length: chance.integer(1, 14) }, () =>
    chance.pick(chance.happens(0.1) ? PASSWORD_FORMS : NOISE),
  );
  return filled(chance, parts.join(''));
}

/** The words and secrets that `text` shows, although `earlier` hides them. */
export function newlyShown(text: string, earlier: string): readonly string[] {
  const shown = (it: string): readonly string[] => it.match(/(?:word|hidden)\d+x|md50+|known.{1,2}secret/g) ?? [];
  return shown(text).filter((word) => !shown(earlier).includes(word));
}
