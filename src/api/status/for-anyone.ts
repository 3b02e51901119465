// Open routes show no more than the dashboard shows to a viewer.
import { isRecord } from '../../core/basics/json-record.ts';
import { withoutLikelySecrets } from '../../core/settings/hidden-secrets.ts';
import type { SettingMap } from '../../core/settings/read-settings.ts';

/** Masks what is likely to be a secret. The structure stays as it is. */
export function forAnyone<Document extends object | undefined>(document: Document): Document {
  return (isRecord(document) ? withoutLikelySecrets(document) : document) as Document;
}

/** Masks the old and the new value of each parameter that waits for a restart, by the parameter's name. */
export function restartReasonForAnyone(reason: SettingMap | undefined): SettingMap | undefined {
  const shown = (name: string, value: unknown): unknown => withoutLikelySecrets({ [name]: value })[name];
  const entries = Object.entries(reason ?? {}).map(([name, change]) => {
    const fields = Object.entries(isRecord(change) ? change : {}).map(([field, value]) => [field, shown(name, value)]);
    return [name, Object.fromEntries(fields)] as const;
  });
  return reason && Object.fromEntries(entries);
}
