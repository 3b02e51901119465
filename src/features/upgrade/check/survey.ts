// Gathers everything that the plan needs, on the primary and while the cluster runs.
import { randomUUID } from 'node:crypto';
import { hasRepository } from '../../../config/features/backup.ts';
import { countField } from '../../../core/layout/fields.ts';
import type { TaskProgress } from '../../../core/model/task.ts';
import { UPGRADE_ERRORS } from '../../../errors/features/upgrade.ts';
import { Refusal } from '../../../system/refusal.ts';
import { BACKUP_API } from '../../backup/api.ts';
import { featureProblem } from '../../host/problem-of.ts';
import { type Instance, readView } from '../../copies/instance.ts';
import { settingsFor } from '../../repository/settings.ts';
import { ROUTING_API } from '../../routing/api.ts';
import { checkRepositories } from '../backups.ts';
import { type PgUpgrade, pgUpgradeCheck } from '../data/pg-upgrade.ts';
import { originSettings } from '../data/replication.ts';
import type { TextChanges } from '../../../postgres/jobs/collations/affected.ts';
import { planIndexes } from '../indexes/plan.ts';
import type { UpgradingMember } from '../journal.ts';
import { askMember, callOn } from '../peers.ts';
import type { MemberReport, UpgradePlan, UpgradeRequest } from '../protocol.ts';
import { checkColumnOptions } from './column-options.ts';
import { type Facts, readFacts } from './facts.ts';
import { checkMember, type Trial } from './member-check.ts';
import { rehearse, whyNoRehearsal } from './rehearse.ts';
import { firstObstacle, originLimit, planOf, stopMs } from './review.ts';
import { textNeeds } from './text-support.ts';

export interface Survey {
  readonly plan: UpgradePlan;
  readonly facts: Facts;
  readonly changes: TextChanges | undefined;
}

/** PgBouncer resumes as soon as a primary is running, so this only limits a pause after which none does. */
export const PAUSE_MS = 3_600_000;
const CHECK_MS = 600_000;
/** PgBouncer's default query_wait_timeout, for a router that does not report it. */
const DEFAULT_TIMEOUT_S = 120;

export async function survey(
  local: Instance,
  request: UpgradeRequest & { readonly rehearse?: boolean | undefined },
  progress: (now: TaskProgress) => void,
): Promise<Survey> {
  const { context } = local;
  const view = await readView(local);
  const from = local.binaries.majorVersion;
  const { to } = request;
  const situation = { view, primary: context.name, from, request };
  const obstacle = firstObstacle(situation);
  if (obstacle !== undefined) throw new Refusal(obstacle);
  assertPrimary(local);
  progress({ phase: 'checking every member' });
  const facts = await readFacts(local);
  const repositories = await checkRepositories(local);
  const warnings = [...repositories.warnings];
  const trial: Trial = async (parts) => {
    const upgrade = { ...parts, settings: originSettings(originLimit(facts, from, to)) };
    warnings.push(...(await pgUpgradeCheck(upgrade)));
    await checkColumnOptions(parts);
    if (request.rehearse === true) warnings.push(...(await recordRehearsal(upgrade, facts, progress)));
  };
  const reports = await checkMembers(
    local,
    view.members.map(({ name }) => name),
    { request, facts, trial },
  );
  local.signal.throwIfAborted();
  const waits = { clientTimeoutMs: await clientTimeoutMs(local), rehearsedMs: await rehearsedMs(local, to) };
  // Clients without PgBouncer fail during any stop, but a long one must still be the operator's choice.
  const limitMs = Math.min(waits.clientTimeoutMs ?? DEFAULT_TIMEOUT_S * 1_000, PAUSE_MS);
  const known = { request, limitMs, stopMs: stopMs(facts, waits.rehearsedMs) };
  const { affected, changes, reindexMs, ...indexes } = await planIndexes(
    local,
    known,
    facts,
    reports.get(context.name),
  );
  const plan = planOf({
    ...situation,
    facts,
    reports,
    backupAgeMs: await backupAgeMs(local),
    running: context.operations
      .list()
      .filter(({ state }) => state === 'running')
      .map(({ kind }) => kind),
    ...waits,
    reindexMs,
  });
  const problems = [...plan.problems, ...indexes.problems, ...repositories.problems];
  return {
    plan: { ...plan, problems, affected, warnings: [...plan.warnings, ...warnings, ...indexes.warnings] },
    facts,
    changes,
  };
}

/** Returns warnings. */
async function recordRehearsal(
  upgrade: Omit<PgUpgrade, 'oldDir'>,
  facts: Facts,
  progress: (now: TaskProgress) => void,
): Promise<readonly string[]> {
  const { old, next } = upgrade;
  const obstacle = whyNoRehearsal(facts);
  if (obstacle !== undefined) return [obstacle];
  progress({ phase: 'upgrading a copy of the schema' });
  const { pgUpgradeMs, linkingMs, skipped } = await rehearse(upgrade, facts);
  await old.context.keys.update('rehearsal', () => ({
    version: 1,
    from: old.binaries.majorVersion,
    to: next.binaries.majorVersion,
    pg_upgrade_ms: pgUpgradeMs,
    linking_ms: linkingMs,
  }));
  return skipped > 0 ? [`The rehearsal is incomplete: ${skipped} statements of the schema failed in its copy.`] : [];
}

async function rehearsedMs({ context, binaries }: Instance, to: number): Promise<number | undefined> {
  const rehearsal = (await context.keys.read('rehearsal'))?.value ?? {};
  const pgUpgradeMs = countField(rehearsal, 'pg_upgrade_ms');
  if (rehearsal['from'] !== binaries.majorVersion || rehearsal['to'] !== to || pgUpgradeMs === undefined)
    return undefined;
  return pgUpgradeMs + (countField(rehearsal, 'linking_ms') ?? 0);
}

export function assertPrimary({ member, context }: UpgradingMember): void {
  if (member.status()?.isPrimary !== true)
    throw new Refusal(
      UPGRADE_ERRORS.notReady({
        reason: `${context.name} is not the running primary`,
        remedy: 'try again when "kornakctl list" shows one',
      }),
    );
}

async function checkMembers(
  local: Instance,
  names: readonly string[],
  { request, facts, trial }: { request: UpgradeRequest; facts: Facts; trial: Trial },
): Promise<ReadonlyMap<string, MemberReport>> {
  const check = {
    step: 'check' as const,
    id: randomUUID(),
    to: request.to,
    bin_dir: request.bin_dir,
    template: facts.template,
    extensions: [...facts.extensions],
    libraries: [...facts.libraries],
    plugins: [...new Set(facts.slots.flatMap(({ plugin }) => plugin ?? []))],
    bytes: facts.catalogBytes,
    text: textNeeds(facts.text),
  };
  const reportOf = async (name: string): Promise<readonly [string, MemberReport]> => {
    try {
      return [
        name,
        await (name === local.context.name
          ? checkMember(local, check, trial)
          : askMember(local, name, check, CHECK_MS)),
      ];
    } catch (error) {
      const reason = `${name} could not be checked: ${featureProblem('upgrade', error).message}`;
      return [
        name,
        { problems: [UPGRADE_ERRORS.notReady({ reason, remedy: `repair ${name}, or remove it` })], warnings: [] },
      ];
    }
  };
  return new Map(await Promise.all(names.map(reportOf)));
}

export function hasBackups({ context }: UpgradingMember): boolean {
  return hasRepository(settingsFor(context.sources()));
}

async function backupAgeMs(local: Instance): Promise<number | undefined> {
  if (!hasBackups(local)) return undefined;
  const { backups } = await callOn(local, local.context.name, BACKUP_API.list);
  const last = backups.findLast(({ state }) => state === 'ok');
  return last === undefined ? Infinity : Date.now() - Date.parse(last.finished_at);
}

async function clientTimeoutMs(local: Instance): Promise<number | undefined> {
  const { proxies } = await callOn(local, local.context.name, ROUTING_API.status);
  const limits = proxies
    .filter(({ kind, state }) => kind === 'pgbouncer' && state !== 'offline')
    .map(({ waitTimeoutSeconds: seconds = DEFAULT_TIMEOUT_S }) => (seconds === 0 ? Infinity : seconds * 1_000));
  return limits.length === 0 ? undefined : Math.min(...limits);
}
