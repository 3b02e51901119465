// What the new version changes about text, by database.
import type { TextChanges } from '../../../postgres/jobs/collations/affected.ts';
import { localeName, type TextFacts } from '../check/text-support.ts';
import type { TextSupport } from '../protocol.ts';

export function textChanges(
  versions: Pick<TextChanges, 'from' | 'to'>,
  databases: readonly TextFacts[],
  next: TextSupport,
): TextChanges {
  const where = (has: (facts: TextFacts) => boolean): string[] => databases.filter(has).map(({ database }) => database);
  const withNew = (provider: string): string[] =>
    where(({ locales }) =>
      locales.some(({ locale, versions: before }) => {
        const after = next.versions[localeName(locale)] ?? null;
        return locale.provider === provider && after !== null && before.some((each) => each !== null && each !== after);
      }),
    );
  const withOther = (isRules: boolean): string[] =>
    where(({ files }) =>
      Object.entries(files).some(([name, hash]) => name.endsWith('.rules') === isRules && next.hashes[name] !== hash),
    );
  return {
    ...versions,
    icu: withNew('icu'),
    libc: withNew('libc'),
    dictionaries: withOther(false),
    unaccent: withOther(true),
  };
}
