// The settings that ALTER SYSTEM has made on this member. They are not replicated.
import { join } from 'node:path';
import { isFixedParameter } from '../../../core/settings/controlled-parameters.ts';
import { isSecretPath, masked } from '../../../core/settings/mask.ts';
import { isRecoveryParameter } from '../../../core/settings/recovery-parameters.ts';
import { inEffect, readSettings } from '../../../postgres/access/conf/read-settings.ts';

/** Commands and an application's own settings may contain any secret. */
const MAY_BE_SECRET = /_command$|^(?!(auto_explain|pg_stat_statements|pg_trgm|pgaudit|plpgsql|hnsw|ivfflat)\.).*\./;

/** Null replaces a value that may be a secret. Settings that the agent makes for each member are left out. */
export async function alteredSettings(dataDir: string): Promise<Readonly<Record<string, string | null>>> {
  const all = inEffect(await readSettings(join(dataDir, 'postgresql.auto.conf')));
  const entries = [...all.values()]
    .filter(({ name }) => !isFixedParameter(name) && !isRecoveryParameter(name) && name !== 'synchronous_standby_names')
    .map(({ name, value }) => {
      const isHidden = MAY_BE_SECRET.test(name) || isSecretPath([name]) || masked(value) !== value;
      return [name, isHidden ? null : value] as const;
    });
  return Object.fromEntries(entries);
}
