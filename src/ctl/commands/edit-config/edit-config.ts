import { mapFromYaml, withPair } from '../../../client/config-text.ts';
import {
  type ConfigPlan,
  currentConfig,
  overrideWarnings,
  planConfigChange,
  runConfigChange,
  validateOnMember,
} from '../../../client/operations/config-change.ts';
import { namedCluster, readExisting } from '../../../client/read-cluster.ts';
import { yamlBlock } from '../../../config/yaml/yaml-text.ts';
import { mergePatch } from '../../../core/settings/merge-patch.ts';
import type { SettingMap } from '../../../core/settings/read-settings.ts';
import { Refusal } from '../../../system/refusal.ts';
import { warningText } from '../../output/code-lines.ts';
import { refusedExit, type Session } from '../../session.ts';
import type { Terminal } from '../../terminal/terminal.ts';
import type { EditConfigOptions } from './command.ts';
import { confirmPlan } from '../../confirm-plan.ts';

/** Changes the dynamic configuration in etcd, unless another client changes it first. */
export async function editConfig(options: EditConfigOptions, session: Session): Promise<number> {
  const { terminal } = session;
  const cluster = namedCluster(options.cluster, session);
  const { view } = await readExisting(cluster, session);
  const plan = planConfigChange(cluster, view, await changedConfig(currentConfig(cluster, view), options, terminal));
  if (plan === undefined) {
    terminal.out('Not changed');
    return 0;
  }
  if (!options.quiet) await terminal.page(plan.diff.join('\n') || 'Only secret values differ');
  await review(plan, options, session);
  if (!(await isToBeWritten(options, terminal))) return options.dryRun ? 0 : refusedExit(session);
  await runConfigChange(plan, session);
  terminal.out('Configuration changed');
  return 0;
}

/** Prints the warnings and the result of the validation. Throws Refusal if the change must not be written. */
async function review(plan: ConfigPlan, { trial }: EditConfigOptions, session: Session): Promise<void> {
  const { terminal } = session;
  if (plan.refusal !== undefined) throw new Refusal(plan.refusal);
  for (const warning of [...plan.warnings, ...(await overrideWarnings(plan, session))])
    terminal.talk(warningText(warning));
  if (!trial) return;
  const { report, refusal } = await validateOnMember(plan, session, terminal);
  for (const line of report) terminal.talk(line);
  if (refusal !== undefined) throw new Refusal(refusal);
}

async function isToBeWritten(options: EditConfigOptions, terminal: Terminal): Promise<boolean> {
  // A prompt cannot be answered if the change was read from stdin.
  if (options.force || options.dryRun || ![options.replace, options.apply].includes('-'))
    return confirmPlan({ question: 'Apply these changes?', declined: undefined }, options, terminal);
  terminal.out('Use --force option to apply changes');
  return false;
}

async function changedConfig(raw: SettingMap, options: EditConfigOptions, terminal: Terminal): Promise<SettingMap> {
  const { replace: replaceFile, apply: applyFile, set, pg } = options;
  const pairs = [...set, ...pg.map((pair) => `postgresql.parameters.${pair.trimStart()}`)];
  const warn = (line: string): void => terminal.talk(`Warning: ${line}`);
  if (replaceFile === undefined && applyFile === undefined && pairs.length === 0)
    return mapFromYaml(await terminal.edit(yamlBlock(raw), 'config.yaml'), 'the edited configuration', warn);
  const read = async (file: string): Promise<SettingMap> =>
    mapFromYaml(await terminal.read(file), file === '-' ? 'standard input' : file, warn);
  const base = replaceFile === undefined ? raw : await read(replaceFile);
  const merged = applyFile === undefined ? base : mergePatch(base, await read(applyFile)).value;
  return pairs.reduce(withPair, merged);
}
