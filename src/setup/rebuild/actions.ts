// Carries out the steps of a rebuild. The restore runs in the node's agent, so it outlasts a lost connection.
import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { RESTORE_ERRORS } from '../../errors/features/restore.ts';
import { SETUP_ERRORS } from '../../errors/features/setup.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import { BULK_MS } from '../../features/copies/instance.ts';
import { RESTORE_FILES } from '../../features/restore/records.ts';
import { RESTORE_OUTCOME } from '../../features/restore/status.ts';
import { deadlineIn, within } from '../../system/deadline.ts';
import { PROCESS_CLOCK } from '../../system/process-clock.ts';
import { shellQuote } from '../../system/shell-quote.ts';
import { editConfig, rollingRestart } from '../apply/cluster-actions.ts';
import type { Executors, Outcome, StepRunner } from '../apply/step-runner.ts';
import { jsonOf, kornakctl } from '../observe/live-cluster.ts';
import type { RebuildAction } from '../plan/rebuild-steps.ts';
import { parametersIn } from '../render/dynamic-config.ts';
import { stateDirOf, UNITS } from '../render/layout.ts';
import { READ_RESTORE, type RestoreState, WRITE_CONFIG } from './on-node.ts';
import { restoredConfig } from './settings.ts';

const REGISTERED_MS = 120_000;
const REPORT_MS = 5_000;
const FAILURE = z.object({ error: z.string(), code: z.string(), hint: z.string() });
const RESULT = z.object({ result: RESTORE_OUTCOME.pick({ stopped: true, notes: true }) });

export const REBUILD_EXECUTORS: Executors<RebuildAction> = {
  writeConfig: (runner, { config, mustBeNew }) => runner.call(WRITE_CONFIG, { config, mustBeNew }),
  restoreBackup,
  async configFromBackup(runner, { hardware }) {
    const { spec, fixed, warn } = runner.context;
    const path = `${stateDirOf(fixed['postgresql.data_dir'])}/features/restore/original.json`;
    const old = RESTORE_FILES.original.parse((await runner.try(`cat ${shellQuote(path)}`)).stdout)?.config ?? {};
    if (Object.keys(old).length === 0) {
      warn('the backup has no dynamic configuration; set it again with "kornakctl edit-config"');
      return;
    }
    const { config, notes } = restoredConfig(old, { spec, hardware, fixed });
    const before = parametersIn((await stateOn(runner)).config);
    const after = parametersIn(config);
    for (const note of notes) warn(note);
    // The data is restored and served, so a value that these machines refuse must not keep the rebuild from ending.
    await editConfig(runner, config).catch((error: unknown) => {
      if (!(error instanceof KornakError) || error.problem.code !== SETUP_ERRORS.stepFailed.code) throw error;
      warn(`${error.message}\nThe old configuration is in ${path} there. Apply it with "kornakctl edit-config".`);
    });
    await rollingRestart(
      runner,
      Object.keys(after).filter((name) => !isDeepStrictEqual(before[name], after[name])),
    );
  },
};

function stateOn(runner: StepRunner): Promise<RestoreState> {
  return runner.call(READ_RESTORE, {});
}

async function restoreBackup(runner: StepRunner): Promise<void> {
  const { host, context } = runner;
  const isRegistered = async (): Promise<string | undefined> =>
    (await stateOn(runner)).members.includes(host.name) ? undefined : 'its agent has not registered in etcd';
  await runner.until(REGISTERED_MS, isRegistered, UNITS.agent);
  const { phase } = await stateOn(runner);
  if (phase === 'restored') return;
  const first = await restore(runner, phase === 'empty' ? startFlags(runner) : ['--resume']);
  // The node died before it had written its journal, or has been replaced since.
  const startsOver =
    FAILURE.safeParse(jsonOf(first.stdout)).data?.code === RESTORE_ERRORS.nothingToContinue.code &&
    ['empty', 'restoring'].includes((await stateOn(runner)).phase);
  const { isOk, stdout, why } = startsOver ? await restore(runner, startFlags(runner)) : first;
  // It may have ended just before it was resumed.
  if (!isOk && (await stateOn(runner)).phase !== 'restored') await failWith(runner, stdout, why);
  const { data } = RESULT.safeParse(jsonOf(stdout));
  if (data !== undefined)
    context.show?.([`Recovery stopped ${data.result.stopped}.`, ...(data.result.notes ?? [])].join('\n'));
}

async function restore(runner: StepRunner, flags: readonly string[]): Promise<Outcome> {
  const running = runner.try(kornakctl('restore', '--force', '--json', ...flags), BULK_MS);
  while ((await within(running, deadlineIn(PROCESS_CLOCK, REPORT_MS))) === undefined) {
    const state = await stateOn(runner).catch(() => undefined);
    runner.context.report?.(state?.progress ?? 'its progress is unknown');
  }
  return running;
}

function startFlags({ host, context }: StepRunner): readonly string[] {
  const { time, repoTime, isRehearsal } = context.spec.rebuild ?? {};
  const target = time === undefined ? ['--latest'] : ['--to-time', time.utc];
  const versions = repoTime === undefined ? [] : ['--repo-time', repoTime.utc];
  return [...target, ...versions, '--member', host.name, ...(isRehearsal === false ? ['--take-over-archive'] : [])];
}

function failWith(runner: StepRunner, output: string, why: string): Promise<never> {
  const problem = FAILURE.safeParse(jsonOf(output)).data;
  if (problem === undefined) return runner.fail(why, UNITS.agent);
  return runner.fail(`${problem.error} (${problem.code})\nFor "kornakctl restore" on that node: ${problem.hint}`);
}
