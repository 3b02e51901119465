// Masks the settings of a member's file that are declared as secret.
import { isRecord } from '../../core/basics/json-record.ts';
import { withoutSecrets } from '../../core/settings/hidden-secrets.ts';
import { HIDDEN, maskedKey } from '../../core/settings/mask.ts';
import type { SettingMap } from '../../core/settings/read-settings.ts';
import type { Path } from '../finding.ts';
import { withAliases } from '../sections/dynamic.ts';
import { MEMBER_FILE } from '../sections/member-file.ts';
import type { LocalInfo } from './declaration.ts';

function isSecretBelow(info: LocalInfo | undefined, [key, ...rest]: Path): boolean {
  if (info === undefined || info.isSecret === true) return info !== undefined;
  const inner = withAliases(info).find((each) => each.key === key);
  return isSecretBelow(inner, rest);
}

/** A secret has no effect in `bootstrap.dcs`, but may have been written there. */
function isDeclaredSecret(path: Path): boolean {
  return isSecretBelow(MEMBER_FILE, path[0] === 'bootstrap' && path[1] === 'dcs' ? path.slice(2) : path);
}

function maskedValue(value: unknown, path: Path): unknown {
  if (Array.isArray(value)) return value.map((item: unknown) => maskedValue(item, path));
  if (isRecord(value)) return maskedMap(value, path);
  return value !== null && isDeclaredSecret(path) ? HIDDEN : value;
}

function maskedMap(map: SettingMap, path: Path): SettingMap {
  const shownKey = isDeclaredSecret(path) ? maskedKey : String;
  return Object.fromEntries(
    Object.entries(map).map(([key, value]) => [shownKey(key), maskedValue(value, [...path, ...key.split('.')])]),
  );
}

/** A key may be a dotted path. What has no declaration, such as PostgreSQL's parameters, is masked by its name and form. */
export function withoutMemberSecrets(document: SettingMap): SettingMap {
  return withoutSecrets(maskedMap(document, []));
}
