// Shows a plan. No secret appears in it.
import { basename } from 'node:path';
import { readYaml } from '../../config/yaml/yaml-file.ts';
import { yamlLines } from '../../config/yaml/yaml-text.ts';
import { isRecord } from '../../core/basics/json-record.ts';
import { isSecretPath, masked } from '../../core/settings/mask.ts';
import { mergePatch } from '../../core/settings/merge-patch.ts';
import { unifiedDiff } from '../../client/unified-diff.ts';
import { ADOPT_TITLES, KEPT } from './adopt-steps.ts';
import { hostLabel } from '../cluster-file/cluster-spec.ts';
import { sha256 } from '../observe/host-facts.ts';
import { RECOVER_TITLES } from './recover-steps.ts';
import { REBUILD_TITLES } from './rebuild-steps.ts';
import { stateDirOf, UNITS } from '../render/layout.ts';
import { UPDATE_TITLES } from './update-steps.ts';
import type { Action, FileChange, Plan, Stage, Step } from './step.ts';
import { SECRET_TITLES } from './secret-steps.ts';

export interface Summary {
  readonly summary: readonly string[];
  /** The plan's warnings. They do not count for its id, because they can contain sizes and times. */
  readonly warnings: readonly string[];
}

type Titles = { readonly [Kind in Action['kind']]: (step: Step & { readonly kind: Kind }) => string };

const TITLES: Titles = {
  ...RECOVER_TITLES,
  ...REBUILD_TITLES,
  ...UPDATE_TITLES,
  ...ADOPT_TITLES,
  ...SECRET_TITLES,
  install: ({ packages, packageFile }) =>
    `install ${[...packages, ...(packageFile === undefined ? [] : [basename(packageFile)])].join(', ')}`,
  disableStock: ({ unit }) => `stop and disable the unused ${unit}`,
  moveStockCluster: ({ path }) => `move Debian's unused cluster to ${path}${KEPT}`,
  maskStock: ({ units }) => `mask ${units.join(', ')}; use ${units.map((unit) => `kornak-${unit}`).join(', ')} instead`,
  createAccount: ({ uid }) => `create the account postgres with the user ID ${uid}`,
  checkParameters: () => 'check the names in postgresql.parameters',
  checkPgbouncer: () => 'try the settings in proxy.pgbouncer',
  checkExtensions: () => 'check that the extensions are installed',
  checkTablespace: ({ path }) => `check the tablespace directory ${path}, which you must create for postgres first`,
  watchdogDevice: ({ device }) =>
    `give ${device} to postgres${device === '/dev/watchdog' ? ', and load softdog if it is missing' : ''}`,
  dataDirectory: ({ path }) => `let postgres create ${path} and ${stateDirOf(path)}`,
  repositoryDirectory: ({ path }) => `give ${path} to postgres, if it is empty and belongs to root`,
  checkRepositoriesAreEmpty: () =>
    'check that the repository has no backups, which a generated passphrase would not open',
  continueAlone: () => 'let the primary commit alone (commits have one copy until a standby streams)',
  permitAlone: () => 'let the primary go on committing alone until a standby is synchronous',
  checkRepository: ({ isSecond }) => `test the ${isSecond ? 'second ' : ''}backup repository with a few small files`,
  files: ({ changes }) =>
    `${changes.every(({ after }) => after === undefined) ? 'delete' : 'write'} ${changes.length} ${changes.length === 1 ? 'file' : 'files'}`,
  start: ({ unit }) => `enable and start ${unit}`,
  reload: ({ unit }) => `reload ${unit}`,
  restart: ({ unit }) => `restart ${unit}${unit === UNITS.agent ? ' (PostgreSQL keeps running)' : ''}`,
  stop: ({ unit }) => `stop and disable ${unit}`,
  suspend: ({ unit }) => `stop ${unit}${unit === UNITS.agent ? ' and PostgreSQL (ALL SESSIONS END)' : ''}`,
  waitEtcd: () => 'wait until its etcd member is healthy',
  waitMember: () => 'wait until it is the primary or a streaming replica',
  joinEtcd: ({ orCreate }) => `${orCreate ? 'join or create' : 'join'} etcd, and start ${UNITS.etcd}`,
  leaveEtcd: ({ member }) => `remove ${hostLabel(member)} from etcd`,
  switchover: ({ candidates }) => `if it is the primary, switch over to ${candidates.join(' or ')}`,
  leaveCluster: () => `stop and disable ${UNITS.agent}, which stops PostgreSQL`,
  dropSlots: ({ names }) =>
    `drop the replication slots of ${names.join(', ')}, by setting member_slots_ttl to 0 for a moment`,
  forgetProxy: ({ name }) => `take the proxies of ${name} out of the routing status`,
  deleteMemberKey: ({ name }) => `delete the member key of ${name}`,
  forgetMember: ({ name }) => `stop expecting ${name} in the alerts`,
  editConfig: () => 'change the dynamic configuration',
  rollingRestart: ({ parameters }) =>
    `restart PostgreSQL on one node at a time, with a switchover, for ${parameters.join(', ') || 'the pending changes'}`,
  majorUpgrade: ({ from, to, flags }) =>
    `upgrade the cluster from PostgreSQL ${from} to ${to}${flags.length > 0 ? ` with ${flags.join(' ')}` : ''}, which stops it meanwhile`,
  createDatabase: ({ database }) => `create database ${database} and its roles`,
  createUser: ({ user, isNew }) =>
    `${isNew ? 'create' : 'update'} user ${user.name}, with ${user.access} access to ${user.database}`,
  alterUser: ({ name, changes }) => `change user ${name}: ${changes.map(({ shown }) => shown).join('; ')}`,
  createExtension: ({ name, database }) => `create extension ${name} in ${database}`,
  schedulerAccess: ({ database }) => `let the owner of ${database} schedule its own jobs with pg_cron`,
  dropOldLookup: () => 'remove the schema kornak_pgbouncer from every database, once no PgBouncer uses it',
  poolerAccess: () => 'let PgBouncer look up passwords in every database',
};

export function stepTitle(step: Step): string {
  return (TITLES[step.kind] as (step: Step) => string)(step);
}

export function stageHeading({ title, isParallel }: Stage, index: number): string {
  return `${index + 1}. ${title}${isParallel ? ' (hosts in parallel)' : ''}`;
}

/** Shows a change that several hosts get only for the first. `isVerbose` repeats it, and adds the contents of new files. */
export function planLines({ stages, notes }: Plan, isVerbose: boolean): readonly string[] {
  const shown = new ShownChanges();
  const lines = stages.flatMap((stage, index) => [
    stageHeading(stage, index),
    ...stage.steps.flatMap((step) => {
      const [title, ...details] = isVerbose ? [stepTitle(step), ...detailsOf(step, true)] : shown.linesOf(step);
      return [`   ${step.host.name}: ${title}`, ...details.map((line) => `       ${line}`.trimEnd())];
    }),
  ]);
  return [...lines, ...notes.map((note) => `Note: ${note}`)];
}

/** Identifies a change of files. The unchanged lines of a diff, and its line numbers, differ between hosts. */
export function changeKey(lines: readonly string[]): string {
  return lines.filter((line) => !/^  ( |@@|$)/.test(line)).join('\n');
}

/** Remembers for which host each change of a file was shown. */
export class ShownChanges {
  readonly #hosts = new Map<string, string>();

  /** The step's title, and then its details. `title` replaces the usual one. */
  linesOf(step: Step, title = stepTitle(step)): readonly string[] {
    if (step.kind !== 'files') return [title, ...detailsOf(step, false)];
    const files = step.changes.map((change) => {
      const lines = fileLines(change, false);
      const key = changeKey(lines);
      const host = this.#hosts.get(key) ?? step.host.name;
      this.#hosts.set(key, host);
      return { lines, sameAs: host === step.host.name ? undefined : host };
    });
    const others = [...new Set(files.flatMap(({ sameAs }) => sameAs ?? []))].join(' and ');
    const own = files.filter(({ sameAs }) => sameAs === undefined);
    if (others === '') return [title, ...own.flatMap(({ lines }) => lines)];
    if (own.length === 0) return [`${title}, as on ${others}`];
    return [title, ...own.flatMap(({ lines }) => lines), `and ${files.length - own.length} more, as on ${others}`];
  }
}

/** The warnings come last, so that they are next to the question. */
export function summaryLines({ summary, warnings }: Summary): readonly string[] {
  const lines = [...summary, ...warnings.map((text) => `Warning: ${text}`)];
  return lines.length === 0 ? [] : ['Summary:', ...lines.map((line) => `  ${line}`)];
}

/** The same for two plans that make the same changes. Generated secrets do not count, since `plan` does not store them. */
export function planId(plan: Plan): string {
  const addresses = plan.stages.flatMap(({ steps }) => steps.map(({ host }) => host.address));
  return sha256([...planLines(plan, true), ...addresses].join('\n')).slice(0, 10);
}

function detailsOf(step: Step, withNewFiles: boolean): readonly string[] {
  if (step.kind === 'files') return step.changes.flatMap((change) => fileLines(change, withNewFiles));
  if (step.kind === 'writeConfig') return yamlLines(maskedValue(step.config)).split('\n');
  if (step.kind !== 'editConfig') return [];
  return unifiedDiff(
    yamlLines(maskedValue(step.before)),
    yamlLines(maskedValue(mergePatch(step.before, step.patch).value)),
  );
}

function fileLines({ path, before, after }: FileChange, withNewFiles: boolean): readonly string[] {
  if (after === undefined) return [`delete ${path}`];
  const shown = (content: string): string =>
    after.shown === 'masked'
      ? yamlLines(maskedValue(readYaml(content, path).map ?? {}, after.secretKeys))
      : content.trimEnd();
  const isShown = after.shown !== 'path';
  if (before === undefined)
    return [
      `create ${path}`,
      ...(isShown && withNewFiles
        ? shown(after.content)
            .split('\n')
            .map((line) => `  +${line}`)
        : []),
    ];
  if (before.content === after.content)
    return [`change ${path} to owner ${after.owner} and mode ${after.mode.toString(8)}`];
  const diff = isShown ? unifiedDiff(shown(before.content), shown(after.content)) : [];
  const remark = after.shown === 'masked' && diff.length === 0 ? ' (a secret or a comment)' : '';
  return [`change ${path}${remark}`, ...diff.map((line) => `  ${line}`)];
}

function maskedValue(value: unknown, secretKeys: readonly string[] = [], path: readonly string[] = []): unknown {
  if (secretKeys.includes(path.join('.'))) return '***';
  if (Array.isArray(value)) return value.map((item) => maskedValue(item, secretKeys, path));
  if (isRecord(value))
    return Object.fromEntries(
      Object.entries(value).map(([key, item]) => [key, maskedValue(item, secretKeys, [...path, key])]),
    );
  if (holdsSecret(path)) return '***';
  return typeof value === 'string' ? masked(value) : value;
}

/** In the features' sections any text may be a secret, such as the URL of a webhook or an argument of a command. */
function holdsSecret(path: readonly string[]): boolean {
  const key = path.at(-1) ?? '';
  const isFeatureSecret = path[0] === 'kornak' && (path.includes('channels') || /^(key|heartbeat_url)$/.test(key));
  return isFeatureSecret || (isSecretPath([key]) && !key.endsWith('_file'));
}
