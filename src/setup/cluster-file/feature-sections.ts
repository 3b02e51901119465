// The sections `backup` and `alerts`, in which `{secret: NAME}` stands for a file in the secrets directory.
import { refuse, type Report } from '../../config/report.ts';
import type { LocalSetting } from '../../config/settings/declaration.ts';
import { isRecord, type JsonRecord } from '../../core/model/json-record.ts';
import { isSecretPath } from '../../core/settings/mask.ts';
import { secretNameIn } from './value-kinds.ts';

/** Replaces each `{secret: NAME}`. */
export function withSecrets(
  section: JsonRecord,
  valueOf: (name: string, path: readonly string[]) => string,
): JsonRecord {
  const replace = (value: unknown, path: readonly string[]): unknown => {
    const name = secretNameIn(value);
    if (name !== undefined) return valueOf(name, path);
    if (Array.isArray(value)) return value.map((item, index) => replace(item, [...path, String(index)]));
    if (!isRecord(value)) return value;
    return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, replace(item, [...path, key])]));
  };
  return replace(section, []) as JsonRecord;
}

/** Checks the section as the agent will, with a valid example in place of each secret. Reports secrets that are written out. */
export function checkFeatureSection<Settings>(
  feature: LocalSetting<Settings>,
  section: JsonRecord | undefined,
  report: Report,
): Settings | undefined {
  if (section === undefined) return undefined;
  const example = withSecrets(section, (_, path) =>
    path.at(-1)?.endsWith('url') === true ? 'https://example.com' : 'secret',
  );
  for (const path of writtenSecrets(section, [feature.key]))
    refuse({ ...report, document: { ...report.document, map: {} } }, 'invalidValue', {
      path,
      reason: 'is a secret, which does not belong in the cluster file',
      remedy: 'write {secret: NAME}, and put the value into the file NAME in the secrets directory',
    });
  return feature.decode(example, { path: [feature.key], report });
}

function writtenSecrets(value: unknown, path: readonly string[]): readonly (readonly string[])[] {
  if (value === null || secretNameIn(value) !== undefined) return [];
  if (typeof value === 'object')
    return Object.entries(value).flatMap(([key, item]) => writtenSecrets(item, [...path, key]));
  const key = path.at(-1) ?? '';
  const isSecret =
    path.at(-2) === 'slack' ? key.endsWith('url') : key === 'key' || (isSecretPath([key]) && !key.endsWith('_file'));
  return isSecret ? [path] : [];
}
