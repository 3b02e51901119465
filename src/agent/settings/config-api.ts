import { effectiveValues } from '../../config/effective-values.ts';
import { known } from '../../core/model/seen.ts';
import { withSecretsOf } from '../../core/settings/hidden-secrets.ts';
import { SETTINGS_ROLES } from '../../core/settings/role-settings.ts';
import type { ConfigApi } from '../../ports/config-api.ts';
import type { RuntimeApi } from '../../ports/runtime-api.ts';
import type { LiveConfig } from './live-config.ts';
import type { TriedSettings } from './tried-settings.ts';

export function configApiOf(live: LiveConfig, tried: TriedSettings, runtimeApi: RuntimeApi): ConfigApi {
  let isTrying = false;
  return {
    effective() {
      const snapshot = runtimeApi.snapshot();
      const role = SETTINGS_ROLES.find((each) => each === snapshot?.member?.role) ?? 'replica';
      const version = snapshot && known(snapshot.observation.postgres.sql)?.serverVersion;
      return effectiveValues(live.outcome, role, Math.floor((version ?? 0) / 10_000));
    },
    async tryOut(config) {
      if (isTrying) return undefined;
      isTrying = true;
      return tried.tryOut(withSecretsOf(live.sources.shared, config).value).finally(() => (isTrying = false));
    },
  };
}
