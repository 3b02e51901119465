// Works out how to store new passwords where a member's configuration keeps the current ones.
import { readFile } from 'node:fs/promises';
import { isDeepStrictEqual } from 'node:util';
import { isScalar, parseDocument } from 'yaml';
import { locationToText, type Path } from '../../../config/finding.ts';
import { LOCAL_CATALOG } from '../../../config/settings/catalog.ts';
import { valueAt } from '../../../config/sources/config-document.ts';
import { readYaml } from '../../../config/yaml/yaml-file.ts';
import { failed, type Result, succeeded } from '../../../core/basics/result.ts';
import { mergePatch } from '../../../core/settings/merge-patch.ts';
import type { SettingMap } from '../../../core/settings/read-settings.ts';
import { ADMIN_ERRORS } from '../../../errors/features/admin.ts';
import { Refusal } from '../../../system/refusal.ts';
import type { ValidFiles } from '../admin-member.ts';
import { AGENT_ROLES, type AgentRole } from '../agent-roles.ts';
import { whyNotReplaceable } from '../replace-files.ts';

export type Passwords = Readonly<Partial<Record<AgentRole, string>>>;

/** The new text of each file that must change. Throws Refusal if a password cannot be stored. */
export async function passwordEdits(files: ValidFiles, passwords: Passwords): Promise<ReadonlyMap<string, string>> {
  const edits = new Map<string, string>();
  for (const role of AGENT_ROLES) {
    const password = passwords[role];
    if (password === undefined || files.config.postgresql[role]?.password?.reveal() === password) continue;
    const edit = await editFor(files, { role, password, passwords }, edits);
    const reason = edit.kind === 'failed' ? edit.why : await whyNotReplaceable(edit.value.file);
    if (reason !== undefined)
      throw new Refusal(ADMIN_ERRORS.passwordNotStorable({ name: files.config.name, role, reason }));
    if (edit.kind === 'succeeded') edits.set(edit.value.file, edit.value.text);
  }
  return edits;
}

/** The file that holds a role's password, and its text with the new password. */
async function editFor(
  { document, place, config }: ValidFiles,
  { role, password, passwords }: { readonly role: AgentRole; readonly password: string; readonly passwords: Passwords },
  earlier: ReadonlyMap<string, string>,
): Promise<Result<{ readonly file: string; readonly text: string }>> {
  const pathOf = (each: AgentRole, key: string): Path => ['postgresql', 'authentication', each, key];
  if (config.postgresql[role]?.password === undefined) return failed('none is configured');
  const file = valueAt(document, pathOf(role, 'password_file'));
  if (typeof file === 'string' && file !== '') {
    const sharers = AGENT_ROLES.filter((each) => passwords[each] === password).map((each) =>
      pathOf(each, 'password_file').join('.'),
    );
    const other = LOCAL_CATALOG.find(({ name, path }) => !sharers.includes(name) && valueAt(document, path) === file);
    return other === undefined
      ? succeeded({ file, text: `${password}\n` })
      : failed(`${other.name} uses the same file`);
  }
  const location = place(pathOf(role, 'password'));
  if (location?.kind !== 'file')
    return failed(`it comes from ${location === undefined ? 'an unknown place' : locationToText(location)}`);
  const before = earlier.get(location.file) ?? (await readFile(location.file, 'utf8').catch(() => ''));
  const text = withScalar(before, pathOf(role, 'password'), password);
  return text === undefined
    ? failed(`it is not written as a plain value in ${location.file}`)
    : succeeded({ file: location.file, text });
}

/** Replaces one value in YAML text and leaves every other byte as it is. Undefined if that would change the meaning of anything else. */
export function withScalar(yaml: string, path: Path, value: string): string | undefined {
  const node = parseDocument(yaml, { uniqueKeys: false }).getIn(path, true);
  if (!isScalar(node) || !node.range || yaml.includes('\ufffd')) return undefined;
  const [start, end] = node.range;
  const lineEnd = /\s*$/.exec(yaml.slice(start, end))?.[0] ?? '';
  const edited = `${yaml.slice(0, start)}${JSON.stringify(value)}${lineEnd}${yaml.slice(end)}`;
  const patch = path.reduceRight<unknown>((inner, key) => ({ [key]: inner }), value) as SettingMap;
  const [before, after] = [yaml, edited].map((text) => readYaml(text, '').map);
  const plain = (map: unknown): unknown => JSON.parse(JSON.stringify(map ?? null));
  return before !== undefined && isDeepStrictEqual(plain(mergePatch(before, patch).value), plain(after))
    ? edited
    : undefined;
}
