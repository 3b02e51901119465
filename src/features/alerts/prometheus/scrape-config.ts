export interface ScrapeTarget {
  readonly name: string;
  readonly apiUrl: URL;
}

export interface ScrapeOptions {
  readonly exporter: boolean;
  readonly exporterPort: number;
  readonly alertmanager?: string;
  readonly caFile?: string;
  readonly certFile?: string;
  readonly keyFile?: string;
}

export const RULE_FILE = 'kornak.rules.yml';

/** A complete configuration. Job names include the scope, so that the jobs of several clusters can be copied into one file. */
export function scrapeConfig(scope: string, targets: readonly ScrapeTarget[], options: ScrapeOptions): unknown {
  const { exporter, exporterPort, alertmanager, caFile, certFile, keyFile = certFile } = options;
  const agents = {
    job_name: `kornak-${scope}`,
    // A scrape makes the agent query PostgreSQL, which an idle replica does every 10 s in any case.
    scrape_interval: '10s',
    // The metrics carry scope and name themselves. The targets repeat them for `up`.
    honor_labels: true,
    tls_config: (caFile ?? certFile) && { ca_file: caFile, cert_file: certFile, key_file: keyFile },
    static_configs: targets.map(({ name, apiUrl }) => ({
      targets: [apiUrl.host],
      labels: { job: 'kornak', scope, name, ...(apiUrl.protocol === 'https:' && { __scheme__: 'https' }) },
    })),
  };
  const exporters = {
    job_name: `postgres-${scope}`,
    scrape_interval: '30s',
    static_configs: targets.map(({ name, apiUrl }) => ({
      targets: [`${apiUrl.hostname}:${exporterPort}`],
      labels: { job: 'postgres', scope, name },
    })),
  };
  return {
    rule_files: [RULE_FILE],
    alerting: alertmanager && { alertmanagers: [{ static_configs: [{ targets: [alertmanager] }] }] },
    scrape_configs: exporter ? [agents, exporters] : [agents],
  };
}
