// kornakctl monitoring generate
import { mkdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { stringify } from 'yaml';
import { httpUrlFrom } from '../../../api/client.ts';
import { namedCluster, readExisting } from '../../../client/read-cluster.ts';
import { isFeatureConfigured } from '../../../config/features/feature-settings.ts';
import { oneLine } from '../../../core/basics/one-line.ts';
import type { Session } from '../../../ctl/session.ts';
import { ALERTS_ERRORS } from '../../../errors/features/alerts.ts';
import { Refusal } from '../../../system/refusal.ts';
import { readIfPresent, writeFileIfChanged } from '../../../system/write-file.ts';
import { sharedSettings } from '../../health/shared-settings.ts';
import { missingMembers } from '../../health/topology.ts';
import { dashboards } from '../prometheus/dashboards.ts';
import { ruleFile, type RuleSettings } from '../prometheus/rules.ts';
import { RULE_FILE, scrapeConfig, type ScrapeOptions, type ScrapeTarget } from '../prometheus/scrape-config.ts';
import type { GenerateOptions } from '../commands.ts';

export async function generate(dir: string, options: GenerateOptions, session: Session): Promise<number> {
  const { terminal } = session;
  const cluster = namedCluster(options.cluster, session);
  const { view } = await readExisting(cluster, session);
  const targets = view.members.flatMap(({ name, data }) => {
    const apiUrl = httpUrlFrom(data.apiUrl ?? '');
    return apiUrl === undefined ? [] : [{ name, apiUrl }];
  });
  if (targets.length === 0) throw new Refusal(ALERTS_ERRORS.nothingToScrape({ cluster }));
  const settings = { ...sharedSettings(view), pauseToleranceMs: view.config.value?.pauseToleranceMs };
  const files = Object.entries(monitoringFiles(cluster, targets, options, settings));
  await writeAll(dir, files, options.force === true);
  for (const [name] of files) terminal.out(`Wrote ${join(dir, name)}`);
  for (const name of missingMembers(view, []))
    terminal.talk(oneLine(`Warning: ${name} is not running and was left out; run this again when it is back`));
  if (!isFeatureConfigured({ local: {}, shared: view.config.raw ?? {} }, 'alerts'))
    terminal.talk(
      'Most rules need Kornak\'s own alerts. Unless the members have channels, run "kornakctl edit-config -s kornak.alerts.enabled=true"',
    );
  return 0;
}

/** The content of each file, by its relative path. */
export function monitoringFiles(
  cluster: string,
  targets: readonly ScrapeTarget[],
  options: ScrapeOptions,
  settings: RuleSettings,
): Readonly<Record<string, string>> {
  // Prometheus reads YAML 1.1, in which a member named "no" or "on" needs quotes.
  const yaml = (value: unknown): string =>
    `# Written by "kornakctl monitoring generate".\n${stringify(value, { lineWidth: 0, version: '1.1', aliasDuplicateObjects: false })}`;
  const boards = Object.entries(dashboards(options.exporter));
  return {
    'prometheus.yml': yaml(scrapeConfig(cluster, targets, options)),
    [RULE_FILE]: yaml(ruleFile(settings)),
    ...Object.fromEntries(boards.map(([name, board]) => [`dashboards/${name}`, `${JSON.stringify(board, null, 2)}\n`])),
  };
}

/** Checks every file before it writes any, because the directory may hold a prometheus.yml of the user's own. */
export async function writeAll(
  dir: string,
  files: readonly (readonly [string, string])[],
  isForced: boolean,
): Promise<void> {
  try {
    for (const [name, text] of isForced ? [] : files) {
      const path = join(dir, name);
      if (((await readIfPresent(path)) ?? text) !== text) throw new Refusal(ALERTS_ERRORS.wouldOverwrite({ path }));
    }
    for (const [name, text] of files) {
      const path = join(dir, name);
      await mkdir(dirname(path), { recursive: true });
      await writeFileIfChanged({ path, mode: 0o644, owner: undefined }, text);
    }
  } catch (error) {
    if (error instanceof Refusal || !(error instanceof Error)) throw error;
    throw new Refusal(ALERTS_ERRORS.cannotGenerate({ dir, detail: error.message }));
  }
}
