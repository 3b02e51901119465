import type { ClusterView } from '../../../core/model/cluster.ts';
import { changedPaths } from '../../../core/settings/changed-paths.ts';
import { decodeDynamicConfig } from '../../../core/settings/dynamic-config.ts';
import { withoutSecrets, withSecretsOf } from '../../../core/settings/hidden-secrets.ts';
import { mergePatch } from '../../../core/settings/merge-patch.ts';
import { newRefusals } from '../../../core/settings/new-refusals.ts';
import { settingProblemToText } from '../../../core/settings/setting-problem.ts';
import { tooManyStandbys } from '../../../core/settings/too-many-standbys.ts';
import type { SettingMap } from '../../../core/settings/read-settings.ts';
import { firstFew } from '../../../config/review/first-few.ts';
import { unusedDynamicKeys } from '../../../config/review/unused-dynamic-keys.ts';
import { askForTrial } from './ask-for-trial.ts';
import { mapFromYaml, withPair } from './config-change.ts';
import { namedCluster } from '../../cluster/named-cluster.ts';
import { Refusal } from '../../../system/refusal.ts';
import type { Session } from '../../session.ts';
import type { Terminal } from '../../terminal/terminal.ts';
import { unifiedDiff } from '../../output/unified-diff.ts';
import { yamlBlock } from '../../../config/yaml/yaml-text.ts';

export interface EditConfigOptions {
  readonly cluster: string | undefined;
  /** No diff. */
  readonly isQuiet: boolean;
  readonly isForced: boolean;
  readonly isDryRun?: boolean;
  /** No member is asked to try it first. */
  readonly isUntried?: boolean;
  /** `PATH=VALUE`, from the top of the document. */
  readonly pairs: readonly string[];
  /** Files; `-` is stdin. */
  readonly replaceFile: string | undefined;
  readonly applyFile: string | undefined;
}

/** Changes the dynamic configuration in the store, unless somebody else changes it meanwhile. */
export async function editConfig(options: EditConfigOptions, session: Session): Promise<number> {
  const { terminal, dcs } = session;
  const cluster = namedCluster(options.cluster, session);
  const { view } = await dcs.read(cluster);
  const { raw, revision } = view.config;
  if (raw === undefined) throw new Refusal(`The config key does not exist in the cluster ${cluster}`);
  const { value: changed, unknown } = withSecretsOf(raw, await changedConfig(raw, options, terminal));
  if (yamlBlock(raw) === yamlBlock(changed) && unknown.length === 0) {
    terminal.out('Not changed');
    return 0;
  }
  if (!options.isQuiet) await terminal.page(diffText(raw, changed));
  const refusals = [...unknown, ...newRefusals(raw, changed)];
  if (refusals.length > 0) throw new Refusal(`Not changed: ${refusals.join('; ')}`);
  for (const warning of warningsOf(changed, view)) terminal.talk(`Warning: ${warning}`);
  if (options.isUntried !== true) await askForTrial(view, changed, session);
  if (!(await isToBeWritten(options, terminal))) return 0;
  await dcs.writeConfig(cluster, changed, revision);
  terminal.out('Configuration changed');
  await dcs.record(cluster, `edit-config ${changedPaths(raw, changed).join(', ')}`);
  return 0;
}

function diffText(before: SettingMap, after: SettingMap): string {
  const diff = unifiedDiff(yamlBlock(withoutSecrets(before)), yamlBlock(withoutSecrets(after)));
  return diff.length === 0 ? 'Only secrets are changed' : diff.join('\n');
}

function warningsOf(changed: SettingMap, { members }: ClusterView): readonly string[] {
  const { config, problems } = decodeDynamicConfig(changed);
  const tooMany = tooManyStandbys(config, members);
  return [
    ...firstFew(problems.map(settingProblemToText), (count) => `and ${count} more values that cannot be used`),
    ...unusedDynamicKeys(changed),
    ...(tooMany === undefined ? [] : [tooMany]),
  ];
}

async function isToBeWritten(options: EditConfigOptions, terminal: Terminal): Promise<boolean> {
  if (options.isDryRun === true) terminal.out('Dry run: nothing was written');
  else if (options.isForced) return true;
  // Whoever pipes the change in cannot be asked by the same way.
  else if ([options.replaceFile, options.applyFile].includes('-')) terminal.out('Use --force option to apply changes');
  else return terminal.confirm('Apply these changes?');
  return false;
}

async function changedConfig(raw: SettingMap, options: EditConfigOptions, terminal: Terminal): Promise<SettingMap> {
  const { replaceFile, applyFile, pairs } = options;
  const warn = (line: string): void => terminal.talk(`Warning: ${line}`);
  if (replaceFile === undefined && applyFile === undefined && pairs.length === 0)
    return mapFromYaml(await terminal.edit(yamlBlock(raw), 'config.yaml'), 'the edited configuration', warn);
  const read = async (file: string): Promise<SettingMap> =>
    mapFromYaml(await terminal.read(file), file === '-' ? 'standard input' : file, warn);
  const base = replaceFile === undefined ? raw : await read(replaceFile);
  const merged = applyFile === undefined ? base : mergePatch(base, await read(applyFile)).value;
  return pairs.reduce(withPair, merged);
}
