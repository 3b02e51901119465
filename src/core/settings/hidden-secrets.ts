// Masks the secrets in a configuration, and restores them when an edited copy is written back.
import { withHostsFields } from './hosts-line.ts';
import { HIDDEN, isStorageKey, masked } from './mask.ts';
import { isRecord } from '../basics/json-record.ts';
import type { SettingMap } from './read-settings.ts';

/** Narrower than the pattern for messages, because tools compare the configuration they read with the one they want. */
const SECRET_KEY =
  /(^|[_.-])((ssl)?pass(word|wd|phrase)?|secret|token|(api|access|secret|license)[-_]?key)$|^auth(orization)?$|passphrase_command$/i;
/** They have no effect in /config, but may have been put there. This layer cannot read their declarations. */
const ALERT_SECRET = /\balerts\.(heartbeat_url|channels\..*(url|routing_key|headers\..*))$/;
/** These often hold a secret, but not always, so they are hidden only from viewers and from callers without a login. */
const LIKELY_SECRET_KEY = /(secret|token|_key)$/i;
/** Matches `ENCRYPTION_KEY=x` and `--encryption-key x` in a command. */
const AFTER_KEY = /((?:[_-]key=|--[\w-]{1,64}[_-]key\s{1,8}))(?:'[^']*'|"[^"]*"|[^\s'"])+/gi;
/** Matches `-u name:x`, `-sSu 'name:x y'` and `--user=name:x`. */
const CURL_LOGIN =
  /(\s(?:-[a-z]{0,8}u|--(?:proxy-)?user)[\s=]{0,8}(['"]{0,2})[^\s:'"]{0,256}:)(?:(?<=['"][^\s:'"]{0,256}:)[^]*?(?=\2|$)|(?:'[^']*'|"[^"]*"|[^\s'"])+)/gi;
const HOSTS_KEY = /(^|\.)pg_hosts(_\w+)?$/;
const DEPTH_MAX = 32;

type Change = (value: string | number, path: readonly string[]) => unknown;

export function withoutSecrets(document: SettingMap): SettingMap {
  return changedMap(document, [], shown);
}

/** Like `withoutSecrets`, but it masks more. */
export function withoutLikelySecrets(document: SettingMap): SettingMap {
  return changedMap(document, [], shownToAnyone);
}

export function shownToViewers(value: string | number, path: readonly string[]): string | number {
  if (path.some((key) => LIKELY_SECRET_KEY.test(key))) return HIDDEN;
  return typeof value === 'string' ? withoutCurlPasswords(value).replaceAll(AFTER_KEY, `$1${HIDDEN}`) : value;
}

/** Other programs take a user and a group after `-u`. */
export function withoutCurlPasswords(text: string): string {
  return text.includes('curl') ? text.replaceAll(CURL_LOGIN, `$1${HIDDEN}`) : text;
}

/** Replaces masks in `given` with the secrets in `stored`. `unknown` lists the masks that match no secret, or more than one. */
export function withSecretsOf(
  stored: SettingMap,
  given: SettingMap,
): { readonly value: SettingMap; readonly unknown: readonly string[] } {
  const originals = new Map<string, Set<unknown>>();
  const places = new Set<string>();
  changedMap(stored, [], (value, path) => {
    for (const form of [shown(value, path), shownToAnyone(value, path)]) {
      const key = JSON.stringify([path, form]);
      if (form !== value) places.add(path.join('.'));
      originals.set(key, (originals.get(key) ?? new Set()).add(value));
    }
    return value;
  });
  const unknown: string[] = [];
  const value = changedMap(given, [], (text, path) => {
    if (!String(text).includes(HIDDEN) || !(places.has(path.join('.')) || hidesSecret(String(text), path))) return text;
    const [secret, other] = originals.get(JSON.stringify([path, text])) ?? [];
    if (secret === undefined || other !== undefined)
      unknown.push(`${path.join('.')}: ${HIDDEN} is a masked secret; replace it with the real value`);
    return secret ?? text;
  });
  return { value, unknown };
}

/** Whether a mask is where a secret would be, as in a copy from another cluster or from before the secret was removed. */
function hidesSecret(text: string, path: readonly string[]): boolean {
  const filled = text.replaceAll(HIDDEN, 'x');
  return shownToAnyone(filled, path) !== filled;
}

function shownToAnyone(value: string | number, path: readonly string[]): string | number {
  return shownToViewers(shown(value, path), path);
}

function shown(value: string | number, path: readonly string[]): string | number {
  if (SECRET_KEY.test(path.at(-1) ?? '') || isStorageKey(path) || ALERT_SECRET.test(path.join('.'))) return HIDDEN;
  if (typeof value !== 'string') return value;
  return masked(HOSTS_KEY.test(path.at(-1) ?? '') ? withoutPassphraseCommand(value) : value);
}

function withoutPassphraseCommand(line: string): string {
  return withHostsFields(line, (text, field) => (field === 'passphrase command' && text !== '""' ? HIDDEN : text));
}

function changedMap(map: SettingMap, path: readonly string[], change: Change, depth = 0): SettingMap {
  return Object.fromEntries(
    Object.entries(map).map(([key, value]) => [key, changedValue(value, [...path, key], change, depth + 1)]),
  );
}

/** List items get the path of the list, because they may have been reordered. */
function changedValue(value: unknown, path: readonly string[], change: Change, depth: number): unknown {
  if (typeof value === 'string' || typeof value === 'number') return change(value, path);
  if (depth > DEPTH_MAX) return value;
  if (Array.isArray(value)) return value.map((item: unknown) => changedValue(item, path, change, depth + 1));
  return isRecord(value) ? changedMap(value, path, change, depth) : value;
}
