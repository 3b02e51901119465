// The router's file: `scope`, `etcd3` and `ctl` as for kornakctl, `log` as for a member, and the features below `kornak`.
import { homedir, hostname } from 'node:os';
import { join } from 'node:path';
import { isFeatureConfigured } from '../config/features/feature-settings.ts';
import { formatFinding } from '../config/finding.ts';
import type { LocalConfig } from '../config/local-config.ts';
import { reviewKeys } from '../config/review/review-keys.ts';
import { KORNAK } from '../config/sections/kornak.ts';
import { LOG } from '../config/sections/log.ts';
import type { JsonRecord } from '../core/basics/json-record.ts';
import { type CtlConfig, decodeSection, loadCtlConfig, readCtlDocument } from '../client/ctl-config.ts';
import { HOST_ERRORS } from '../errors/features/host.ts';
import { Refusal } from '../system/refusal.ts';

/** The features that need no local PostgreSQL. */
const STANDALONE = ['routing', 'alerts', 'dashboard'] as const;

export interface RouterConfig {
  readonly ctl: CtlConfig;
  readonly scope: string;
  readonly name: string;
  readonly stateDir: string;
  readonly log: LocalConfig['log'];
  readonly local: JsonRecord;
  /** Those that the file configures. */
  readonly features: readonly (typeof STANDALONE)[number][];
  readonly warnings: readonly string[];
}

/** Throws Refusal if the file is unusable. */
export async function loadRouterConfig(path: string, env: NodeJS.ProcessEnv): Promise<RouterConfig> {
  const options = { configFile: path, dcsUrl: undefined, isInsecure: false };
  const warnings: string[] = [];
  const ctl = await loadCtlConfig(options, env, (line) => warnings.push(line));
  const { scope } = ctl;
  if (scope === undefined) throw new Refusal(HOST_ERRORS.routerUsage({ detail: `${path} does not set scope` }));
  const report = await readCtlDocument(options, env);
  const { map: local } = report.document;
  const kornak = decodeSection(KORNAK, report);
  const log = decodeSection(LOG, report);
  reviewKeys(report);
  const features = STANDALONE.filter((name) => isFeatureConfigured({ local, shared: {} }, name));
  if (features.length === 0) throw new Refusal(HOST_ERRORS.nothingToRun({ path }));
  const stateHome = env['XDG_STATE_HOME'] ?? join(homedir(), '.local', 'state');
  return {
    ctl,
    scope,
    name: typeof local['name'] === 'string' ? local['name'] : hostname(),
    stateDir:
      kornak.stateDir ?? env['STATE_DIRECTORY'] ?? join(stateHome, 'kornak', 'router', encodeURIComponent(scope)),
    log,
    local,
    features,
    warnings: [...new Set([...warnings, ...report.findings.map(formatFinding)])],
  };
}
