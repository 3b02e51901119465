import type { ClusterView } from '../../../core/model/cluster.ts';
import { changedPaths } from '../../../core/settings/changed-paths.ts';
import { decodeDynamicConfig } from '../../../core/settings/dynamic-config.ts';
import { withoutSecrets, withSecretsOf } from '../../../core/settings/hidden-secrets.ts';
import { mergePatch } from '../../../core/settings/merge-patch.ts';
import { featureRefusals } from '../../../config/features/feature-settings.ts';
import { newRefusals } from '../../../core/settings/new-refusals.ts';
import { settingProblemToText } from '../../../core/settings/setting-problem.ts';
import { tooManyStandbys } from '../../../core/settings/too-many-standbys.ts';
import type { SettingMap } from '../../../core/settings/read-settings.ts';
import { firstFew } from '../../../config/review/first-few.ts';
import { unusedDynamicKeys } from '../../../config/review/unused-dynamic-keys.ts';
import { validateOnMember } from './trial.ts';
import { mapFromYaml, withPair } from '../../../client/config-text.ts';
import { namedCluster, readExisting } from '../../../client/read-cluster.ts';
import { Refusal } from '../../../system/refusal.ts';
import type { Session } from '../../session.ts';
import type { Terminal } from '../../terminal/terminal.ts';
import { unifiedDiff } from '../../../client/unified-diff.ts';
import { yamlBlock } from '../../../config/yaml/yaml-text.ts';
import { overrideWarnings } from './local-overrides.ts';
import { CTL_ERRORS } from '../../../errors/ctl.ts';

export interface EditConfigOptions {
  readonly cluster: string | undefined;
  /** Do not show the diff. */
  readonly isQuiet: boolean;
  readonly isForced: boolean;
  readonly isDryRun?: boolean;
  /** Skip validation on a member. */
  readonly skipsTrial?: boolean;
  /** `PATH=VALUE`, from the top of the document. */
  readonly pairs: readonly string[];
  /** Files; `-` is stdin. */
  readonly replaceFile: string | undefined;
  readonly applyFile: string | undefined;
}

/** Changes the dynamic configuration in etcd, unless another client changes it first. */
export async function editConfig(options: EditConfigOptions, session: Session): Promise<number> {
  const { terminal, dcs } = session;
  const cluster = namedCluster(options.cluster, session);
  const { view } = await readExisting(cluster, session);
  const { raw, revision } = view.config;
  if (raw === undefined) throw new Refusal(CTL_ERRORS.noConfigKey({ cluster }));
  const { value: changed, unknown } = withSecretsOf(raw, await changedConfig(raw, options, terminal));
  if (yamlBlock(raw) === yamlBlock(changed) && unknown.length === 0) {
    terminal.out('Not changed');
    return 0;
  }
  if (!options.isQuiet) await terminal.page(diffText(raw, changed));
  const refusals = [...unknown, ...newRefusals(raw, changed, featureRefusals)];
  if (refusals.length > 0) throw new Refusal(CTL_ERRORS.invalidChange({ detail: refusals.join('; ') }));
  const paths = changedPaths(raw, changed);
  const overrides = await overrideWarnings({ cluster, view, paths }, session);
  for (const warning of [...warningsOf(changed, view), ...overrides]) terminal.talk(`Warning: ${warning}`);
  if (options.skipsTrial !== true) await validateOnMember(view, changed, session);
  if (!(await isToBeWritten(options, terminal))) return 0;
  await dcs.writeConfig(cluster, changed, revision);
  terminal.out('Configuration changed');
  await dcs.record(cluster, `edit-config ${paths.join(', ')}`);
  return 0;
}

function diffText(before: SettingMap, after: SettingMap): string {
  const diff = unifiedDiff(yamlBlock(withoutSecrets(before)), yamlBlock(withoutSecrets(after)));
  return diff.length === 0 ? 'Only secret values differ' : diff.join('\n');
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
  // A prompt cannot be answered if the change was read from stdin.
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
