import { isSameName, parseSyncNames } from '../sync/sync-names.ts';

/** Which of the members a value of `synchronous_standby_names` accepts, and for how many standbys a commit waits. */
export function requiredStandbys(
  setting: string,
  members: readonly { readonly name: string }[],
): { readonly count: number; readonly names: readonly string[] } {
  const all = members.map(({ name }) => name);
  const quoted = all.map((name) => `"${name.replaceAll('"', '""')}"`).join();
  const { count, names } = parseSyncNames(setting.replaceAll(/"\*"|\*/g, () => quoted));
  return { count, names: all.filter((name) => names.some((each) => isSameName(each, name))) };
}
