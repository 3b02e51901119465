// Changes the dynamic configuration: a plan, two checks on the members, and a conditional write.
import { isDeepStrictEqual } from 'node:util';
import type { Received } from '../../api/agent-api.ts';
import { featureRefusals } from '../../config/features/feature-settings.ts';
import { unusedDynamicKeys } from '../../config/review/unused-dynamic-keys.ts';
import { serverLayer } from '../../config/sources/server-layer.ts';
import { postgresqlOf } from '../../config/sources/with-shared.ts';
import { yamlBlock } from '../../config/yaml/yaml-text.ts';
import { firstFew, NAMED_MAX } from '../../core/basics/first-few.ts';
import type { ClusterView, Member } from '../../core/model/cluster.ts';
import { changedPaths } from '../../core/config-change/changed-paths.ts';
import { decodeDynamicConfig } from '../../core/settings/dynamic-config.ts';
import { withoutSecrets, withSecretsOf } from '../../core/settings/hidden-secrets.ts';
import { newRefusals, operationRefusals } from '../../core/config-change/new-refusals.ts';
import { masked } from '../../core/settings/mask.ts';
import type { SettingMap } from '../../core/settings/read-settings.ts';
import { settingProblemToText } from '../../core/settings/setting-problem.ts';
import { firstToTry, type Means } from '../../core/config-change/settings-trial.ts';
import { tooManyStandbys } from '../../core/config-change/too-many-standbys.ts';
import { API_ERRORS } from '../../errors/api.ts';
import { CTL_ERRORS } from '../../errors/ctl.ts';
import type { Problem, Warning } from '../../errors/problem.ts';
import { Refusal } from '../../system/refusal.ts';
import { callAgent } from '../call-agent.ts';
import { errorOf, failedRequest, failureDetail } from '../call-member.ts';
import type { Client, Observer } from '../client.ts';
import { unifiedDiff } from '../unified-diff.ts';
import { pauseRefusal } from './pause-refusal.ts';

const BUDGET_MS = 5_000;
/** Slightly longer than the member's own time limit for a trial. */
const TRIAL_MS = 130_000;
/** The sources in `GET /kornak/config` that are neither a local file nor an environment variable. */
const NOT_LOCAL = /^(default|\/config|scope|postgresql\.listen)(,|$)/;
const PROXIES_UNCHANGED =
  'kornak.pause_tolerance does not change the files of the proxies and the virtual IP; if setup installed the cluster, set pause_tolerance in the cluster file instead';

interface Change {
  readonly cluster: string;
  readonly view: ClusterView;
  /** Dotted paths of the changed settings. */
  readonly paths: readonly string[];
}

export interface ConfigPlan extends Change {
  /** The new document, with its secrets. */
  readonly config: SettingMap;
  /** A unified diff without secrets. Empty if only secrets differ. */
  readonly diff: readonly string[];
  readonly warnings: readonly Warning[];
  /** Why the document must not be written. */
  readonly refusal: Problem | undefined;
}

/** One member's answer to a trial. */
interface Trial {
  readonly name: string;
  readonly checks: Received<'POST /kornak/trial'>;
  readonly whySkipped: string | undefined;
  /** The member could have validated the change, but this client lacks the default login. */
  readonly denial: Problem | undefined;
}

export interface Validation {
  /** What was tried and with what result, for the user to read. */
  readonly report: readonly string[];
  readonly refusal?: Problem | undefined;
}

/** Throws Refusal if the cluster has no dynamic configuration. */
export function currentConfig(cluster: string, { config }: ClusterView): SettingMap {
  if (config.raw === undefined) throw new Refusal(CTL_ERRORS.noConfigKey({ cluster }));
  return config.raw;
}

/** A masked secret in `wanted` keeps its stored value. Undefined if nothing would change. */
export function planConfigChange(cluster: string, view: ClusterView, wanted: SettingMap): ConfigPlan | undefined {
  const before = currentConfig(cluster, view);
  const { value: config, unknown } = withSecretsOf(before, wanted);
  if (yamlBlock(before) === yamlBlock(config) && unknown.length === 0) return undefined;
  const refusals = [
    ...unknown,
    ...operationRefusals(view, config),
    ...newRefusals(before, config, 'all', featureRefusals),
  ];
  return {
    cluster,
    view,
    config,
    paths: changedPaths(before, config),
    diff: unifiedDiff(yamlBlock(withoutSecrets(before)), yamlBlock(withoutSecrets(config))),
    warnings: warningsOf(config, view).map((message) => ({ message })),
    refusal: refusals.length === 0 ? undefined : CTL_ERRORS.invalidChange({ detail: firstFew(refusals).join('; ') }),
  };
}

function warningsOf(changed: SettingMap, { members, config: before }: ClusterView): readonly string[] {
  const { config, problems } = decodeDynamicConfig(changed);
  const tooMany = tooManyStandbys(config, members);
  return [
    ...firstFew(problems.map(settingProblemToText), NAMED_MAX, 'values that cannot be used'),
    ...unusedDynamicKeys(changed),
    ...(tooMany === undefined ? [] : [tooMany]),
    ...(config.pauseToleranceMs > (before.value?.pauseToleranceMs ?? 0) ? [PROXIES_UNCHANGED] : []),
  ];
}

/** Throws Refusal if the plan has a refusal, or if another client has changed the configuration since it was made. */
export async function runConfigChange(
  { cluster, view, config, paths, refusal }: ConfigPlan,
  { dcs }: Client,
): Promise<void> {
  if (refusal !== undefined) throw new Refusal(refusal);
  await dcs.writeConfig(cluster, config, view.config.revision);
  await dcs.record(cluster, `edit-config ${paths.join(', ')}`);
}

/** Checks the change on the members. An unreachable member is no reason to refuse, because the change may be what repairs it. */
export async function validateOnMember(plan: ConfigPlan, client: Client, observer?: Observer): Promise<Validation> {
  const refusal = await pauseRefusal(plan.view, plan.config, client);
  return refusal === undefined ? tryServerSettings(plan, client, observer) : { report: [], refusal };
}

async function tryServerSettings(
  { view, config }: ConfigPlan,
  client: Client,
  observer?: Observer,
): Promise<Validation> {
  const [before, after] = [view.config.raw ?? {}, config].map((each) => serverLayer(postgresqlOf(each)));
  if (isDeepStrictEqual(before, after)) return { report: [] };
  const member = firstToTry(view) ?? view.members.find(canTry);
  if (member === undefined) return { report: ['Validation skipped: no running Kornak member is available'] };
  observer?.progress(`validating the change on ${member.name}`);
  const first = await trialOn(member, after, client);
  if (first.denial !== undefined) {
    observer?.progress(undefined);
    const hint = `${first.denial.hint}; to write the change without validation, add --no-trial`;
    return { report: [], refusal: { ...first.denial, hint } };
  }
  const others = mayDiffer(first, after) ? await hugePagesOfOthers(member, view, after, client) : [];
  observer?.progress(undefined);
  const trials = [first, ...others];
  const failed = trials.filter(hasFailed);
  const reasons = failed.flatMap(({ checks }) => checks.map(asRefused).filter(({ outcome }) => outcome === 'refused'));
  const detail = firstFew([...new Set(reasons.map(({ text = '' }) => masked(text)))]).join('; ');
  const name = failed.map((trial) => trial.name).join(', ');
  return {
    report: trials.flatMap(trialReport),
    refusal: failed.length === 0 ? undefined : CTL_ERRORS.trialFailed({ name, detail }),
  };
}

async function trialOn(member: Member, postgresql: unknown, client: Client): Promise<Trial> {
  const call = { body: { postgresql }, budgetMs: TRIAL_MS };
  const { reply, body } = await callAgent(client, member, 'POST /kornak/trial', call);
  const lacksLogin = errorOf(reply).code === API_ERRORS.loginRequired.code;
  return {
    name: member.name,
    checks: body ?? [],
    whySkipped: body === undefined ? failureDetail(reply) : undefined,
    denial: lacksLogin ? failedRequest(member.name, reply).problem : undefined,
  };
}

/**
 * Each host reserves its own huge pages, so one member's result says nothing about the others. A member that has rejected the
 * current settings is left out, because it would reject an unrelated change too.
 */
async function hugePagesOfOthers(
  first: Member,
  { members }: ClusterView,
  postgresql: unknown,
  client: Client,
): Promise<readonly Trial[]> {
  const others = members.filter(
    (member) => member !== first && canTry(member) && member.data.kornak?.settings?.refused === undefined,
  );
  const trials = await Promise.all(others.map((member) => trialOn(member, postgresql, client)));
  return trials
    .map((trial) => ({ ...trial, checks: trial.checks.filter(isAboutHugePages) }))
    .filter(({ checks, whySkipped }) => checks.length > 0 || whySkipped !== undefined);
}

function canTry({ data }: Member): boolean {
  return data.state === 'running' && data.kornak?.settings !== undefined;
}

function isAboutHugePages({ means }: Trial['checks'][number]): boolean {
  return means === ('huge pages' satisfies Means);
}

/** Whether another member could lack huge pages. The first member's own file may turn them off, so its report is not enough. */
function mayDiffer(first: Trial, postgresql: unknown): boolean {
  if (hasFailed(first)) return false;
  return (
    first.checks.some(isAboutHugePages) || /"huge_pages":(true|1|"(on|true|yes|1)")/i.test(JSON.stringify(postgresql))
  );
}

function hasFailed({ checks }: Trial): boolean {
  return checks.some(({ outcome }) => outcome === 'refused' || outcome === 'corrected');
}

/** A member reports what it would run with instead of a value. Such a change is refused, so nothing is corrected. */
function asRefused(check: Trial['checks'][number]): Trial['checks'][number] {
  if (check.outcome !== 'corrected') return check;
  return { ...check, outcome: 'refused', text: (check.text ?? '').replace(/; (left out|ignored|[^;]* is used)$/, '') };
}

function trialReport({ name, checks, whySkipped }: Trial): readonly string[] {
  const lines = checks
    .map(asRefused)
    .map(({ means = '', outcome = '', text = '' }) => `  ${means.padEnd(14)} ${outcome.padEnd(10)} ${text}`.trimEnd());
  return [
    `Validating the change on ${name}:`,
    ...(whySkipped === undefined ? lines : [`Validation skipped: ${whySkipped}`]),
  ];
}

/** One warning for each member and changed setting that the member's local configuration overrides. Patroni members cannot report this. */
export async function overrideWarnings({ cluster, view, paths }: Change, client: Client): Promise<readonly Warning[]> {
  const settings = [...new Set(paths.filter((path) => /^(postgresql|kornak)\./.test(path)).map(overriddenUnit))];
  if (settings.length === 0) return [];
  const members = view.members.filter(({ data }) => data.kornak !== undefined);
  return (await Promise.all(members.map((member) => warningsFor(member, cluster, settings, client)))).flat();
}

/** Parameters and Kornak's settings are merged one by one. Any other local key of `postgresql` replaces the shared key with everything below it. */
function overriddenUnit(path: string): string {
  return /^(postgresql\.parameters|kornak)\./.test(path) ? path : path.split('.', 2).join('.');
}

async function warningsFor(
  member: Member,
  cluster: string,
  settings: readonly string[],
  client: Client,
): Promise<readonly Warning[]> {
  const { name } = member;
  const { reply, body: values } = await callAgent(client, member, 'GET /kornak/config', { budgetMs: BUDGET_MS });
  if (values === undefined)
    return [
      {
        message: `could not check whether the local configuration of ${name} overrides this change: ${failureDetail(reply)}`,
      },
    ];
  const local = values.filter(({ source = 'default' }) => !NOT_LOCAL.test(source));
  return settings.flatMap((setting) => {
    const source = local.find(({ key = '' }) =>
      `${key}.`.toLowerCase().startsWith(`${setting}.`.toLowerCase()),
    )?.source;
    return source === undefined ? [] : [CTL_ERRORS.overriddenLocally({ setting, name, source, cluster })];
  });
}
