import type { DynamicConfig } from './dynamic-config.ts';

/**
 * The application_name with which a standby leader connects to the remote cluster. Under its bare member name, it could be mistaken for
 * a synchronous standby of that cluster (docs/adr/0015).
 */
export function remoteName(config: DynamicConfig, scope: string, member: string): string {
  const usual = config.standbyApplicationName === 'member' ? member : `${scope}/${member}`;
  return config.standbyCluster?.applicationName ?? usual;
}
