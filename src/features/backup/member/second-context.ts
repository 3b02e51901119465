// The second repository runs the same code as the first, with its own settings, directory and etcd keys.
import { join } from 'node:path';
import { type BackupSettings, secondOf } from '../../../config/features/backup.ts';
import type { FeatureContext, FeatureKeys } from '../../feature.ts';
import { aboutSecond, withSecondHint } from '../../repository/second-texts.ts';
import { SECOND } from './scripts.ts';

export function secondKeys(keys: FeatureKeys, applies: (key: string) => boolean = () => true): FeatureKeys {
  const below = (key: string): string => (applies(key) ? `${SECOND}/${key}` : key);
  return {
    get: (key) => keys.get(below(key)),
    list: (prefix) => keys.list(below(prefix)),
    read: (key) => keys.read(below(key)),
    write: (key, value, revision) => keys.write(below(key), value, revision),
    update: (key, change) => keys.update(below(key), change),
    hold: (key, value, ttlMs) => keys.hold(below(key), value, ttlMs),
  };
}

/** A second repository that takes the place of a removed first one keeps its hold, its schedules and what is known about its backups. */
export function firstContext(context: FeatureContext<'backup'>): FeatureContext<'backup'> {
  const isInherited = (key: string): boolean =>
    context.settings().isFromSecond === true && /^(state|standby|archive|schedules\/.*)$/.test(key);
  return { ...context, keys: secondKeys(context.keys, isInherited) };
}

export function secondContext(context: FeatureContext<'backup'>): FeatureContext<'backup'> {
  // Callers notice a change of settings by their identity.
  let last: { readonly first: BackupSettings; readonly second: BackupSettings } | undefined;
  return {
    ...context,
    dir: join(context.dir, SECOND),
    keys: secondKeys(context.keys, (key) => key !== 'upgrade'),
    settings() {
      const first = context.settings();
      if (last?.first !== first) last = { first, second: secondOf(first) };
      return last.second;
    },
    publish: ({ problem, ...event }) =>
      context.publish({
        ...event,
        text: aboutSecond(event.text),
        evidence: { ...event.evidence, repo: SECOND },
        ...(problem && { problem: withSecondHint(problem) }),
      }),
  };
}
