// The step that upgrades PostgreSQL. The checks need the new version's packages, so they cannot be part of setup's own plan.
import { CONFIRMED_VARIABLE } from '../../client/operations/confirmed.ts';
import { UPGRADE_ERRORS } from '../../errors/features/upgrade.ts';
import { Refusal } from '../../system/refusal.ts';
import { shellQuote } from '../../system/shell-quote.ts';
import { kornakctl } from '../observe/live-cluster.ts';
import type { Step } from '../plan/step.ts';
import type { StepRunner } from './step-runner.ts';

const UPGRADE_MS = 48 * 3_600_000;

export async function majorUpgrade(runner: StepRunner, { to, flags }: Step & { kind: 'majorUpgrade' }): Promise<void> {
  const { spec, show, confirm } = runner.context;
  const args = [
    '--to',
    String(to),
    ...flags,
    ...(spec.postgres.allowsUnknownVersion ? ['--allow-unknown-version'] : []),
  ];
  const plan = (await checkedPlan(runner, args)).replace(/\nDry run.*$/, '');
  show?.(plan);
  if ((await confirm?.(`Stop cluster ${spec.name}, and upgrade it?`)) === false)
    throw new Refusal(UPGRADE_ERRORS.declinedInSetup({ version: to }));
  // The warnings come last, and can be too long for the environment.
  const confirmed = confirm && plan.split('\nWarning: ', 1)[0];
  // The command prints its plan again before the result.
  const lines = (await upgrade(runner, [...args, '--force'], confirmed)).split('\n');
  const result = lines.findIndex((line) => line.startsWith(`Cluster ${spec.name} runs`));
  show?.(lines.slice(Math.max(result, 0)).join('\n'));
}

/** The rehearsal can fail for reasons that do not concern the upgrade, such as a table that is locked. A failed check also fails without it. */
async function checkedPlan(runner: StepRunner, args: readonly string[]): Promise<string> {
  const rehearsal = await tryUpgrade(runner, [...args, '--rehearse']);
  if (rehearsal.isOk) return rehearsal.output;
  const plan = await upgrade(runner, [...args, '--dry-run']);
  runner.context.warn(`The checks passed, but the rehearsal that estimates the downtime failed:\n${rehearsal.output}`);
  return plan;
}

async function upgrade(runner: StepRunner, args: readonly string[], confirmed?: string): Promise<string> {
  const { isOk, output } = await tryUpgrade(runner, args, confirmed);
  return isOk ? output : runner.fail(output);
}

/** A refusal lists every problem, and success what is left to do, so neither is shortened. */
async function tryUpgrade(
  runner: StepRunner,
  args: readonly string[],
  confirmed?: string,
): Promise<{ isOk: boolean; output: string }> {
  const variable = confirmed === undefined ? '' : `export ${CONFIRMED_VARIABLE}=${shellQuote(confirmed)}; `;
  const { isOk, stdout, why } = await runner.try(
    `${variable}{ errors=$(${kornakctl('upgrade', ...args)} 2>&1 >&3) || { echo "$errors"; exit 1; }; } 3>&1`,
    UPGRADE_MS,
  );
  return { isOk, output: stdout.trim() || why };
}
