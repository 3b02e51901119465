import assert from 'node:assert';
import type { Terminal } from '../../ctl/terminal/terminal.ts';
import { settingLines } from '../../features/routing/pgbouncer/config.ts';
import { type CommonAction, type Plan, type Stage, type Step, stepsOf } from '../plan/step.ts';
import {
  accountScript,
  checkExtensions,
  checkTablespace,
  checkParameters,
  disableStockScript,
  install,
  maskStockScript,
  replaceAgent,
  restartScript,
  startScript,
  stopScript,
  writeFiles,
} from './host-actions.ts';
import { stepTitle } from '../plan/plan-text.ts';
import { script } from '../remote/script.ts';
import { SERVICES } from '../remote/services.ts';
import { watchdogScript } from '../render/agent-files.ts';
import { stateDirOf, UNITS } from '../render/layout.ts';
import {
  alterUser,
  createDatabase,
  createExtension,
  createUser,
  grantPoolerAccess,
  grantSchedulerAccess,
} from './access-actions.ts';
import { holdAt } from './alert-holds.ts';
import { checkRepositoriesAreEmpty, checkRepository } from './check-repository.ts';
import * as cluster from './cluster-actions.ts';
import { deleteMemberKey, joinEtcd, leaveEtcd, restartEtcd, waitEtcd } from './etcd-actions.ts';
import { majorUpgrade } from './major-upgrade.ts';
import { dropOldLookup } from './old-lookup.ts';
import type { SetupOperation } from './recorded.ts';
import { reloadService } from './reload.ts';
import { type ApplyContext, type Executors, StepRunner } from './step-runner.ts';
import { moveStockCluster } from './stock-cluster.ts';

interface PlanPart extends Plan {
  /** The steps of the entire plan, if these are only some of its stages. */
  readonly count?: { readonly finished: number; readonly total: number };
}

const PACKAGES_NAMED_MAX = 3;

const EXECUTORS: Executors<CommonAction> = {
  install: (runner, { packages, packageFile }) => install(runner, packages, packageFile),
  disableStock: (runner, { unit }) => runner.change(disableStockScript(unit)),
  moveStockCluster: (runner, { path }) => moveStockCluster(runner, path),
  maskStock: (runner, { units }) => runner.change(maskStockScript(units)),
  createAccount: (runner, { uid, gid }) => runner.change(accountScript(uid, gid)),
  checkParameters,
  checkPgbouncer: (runner) =>
    runner.change(script('apply/try-pgbouncer.sh', ...settingLines(runner.context.spec.proxy.pgbouncer))),
  checkExtensions: (runner, { files }) => checkExtensions(runner, files),
  checkTablespace: (runner, { path }) => checkTablespace(runner, path),
  watchdogDevice: (runner, { device }) => runner.change(watchdogScript(device)),
  dataDirectory: (runner, { path }) => runner.change(script('apply/directory.sh', 'data', path, stateDirOf(path))),
  repositoryDirectory: (runner, { path }) => runner.change(script('apply/directory.sh', 'repository', path)),
  checkRepository,
  continueAlone: cluster.continueAlone,
  permitAlone: cluster.permitAlone,
  checkRepositoriesAreEmpty,
  files: (runner, { changes, pending }) => writeFiles(runner, changes, pending),
  start: (runner, { unit }) => runner.change(startScript(unit), undefined, unit),
  reload: (runner, { unit }) => reloadService(runner, unit),
  restart(runner, { unit }) {
    if (unit === UNITS.agent) return replaceAgent(runner);
    return unit === UNITS.etcd ? restartEtcd(runner) : runner.change(restartScript(unit), undefined, unit);
  },
  stop: (runner, { unit }) => runner.change(stopScript(unit), undefined, unit),
  suspend: (runner, { unit }) => runner.change(SERVICES.stop(unit), cluster.STOP_MS, unit),
  runScript: (runner, { script: text, timeoutMs }) => runner.change(text, timeoutMs),
  waitPrimary: cluster.waitPrimary,
  waitEtcd,
  waitMember: cluster.waitMember,
  joinEtcd: (runner, { peers, orCreate }) => joinEtcd(runner, peers, orCreate),
  leaveEtcd: (runner, { member }) => leaveEtcd(runner, member),
  switchover: (runner, { candidates }) => cluster.switchover(runner, candidates),
  leaveCluster: cluster.leaveCluster,
  dropSlots: (runner, { names, slotsTtl }) => cluster.dropSlots(runner, names, slotsTtl),
  forgetProxy: (runner, { name }) => cluster.forgetProxy(runner, name),
  deleteMemberKey: (runner, { name }) => deleteMemberKey(runner, name),
  forgetMember: (runner, { name }) => cluster.forgetMember(runner, name),
  editConfig: (runner, { patch }) => cluster.editConfig(runner, patch),
  rollingRestart: (runner, { parameters }) => cluster.rollingRestart(runner, parameters),
  majorUpgrade,
  createDatabase: (runner, { database }) => createDatabase(runner, database),
  createUser: (runner, { user }) => createUser(runner, user),
  alterUser: (runner, { name, changes }) => alterUser(runner, name, changes),
  createExtension: (runner, { name, database }) => createExtension(runner, name, database),
  schedulerAccess: (runner, { database }) => grantSchedulerAccess(runner, database),
  poolerAccess: grantPoolerAccess,
  dropOldLookup,
};

/** Stops at the first failure, or when it is cancelled. Steps that are running on other hosts finish first, unless they only wait. */
export async function executePlan(
  { stages, count }: PlanPart,
  context: ApplyContext,
  terminal: Terminal,
  operation: SetupOperation,
): Promise<void> {
  const executors = { ...EXECUTORS, ...context.executors };
  for (const { kind } of stepsOf(stages)) assert(kind in executors, `no executor for ${kind}`);
  const total = count?.total ?? stepsOf(stages).length;
  const running = new Map<Step, string>();
  const failure = new AbortController();
  let finished = count?.finished ?? 0;
  operation.signal.addEventListener('abort', () => failure.abort(operation.signal.reason));
  const show = (text: string): void => terminal.out(text);
  const showProgress = (): void => {
    const phase = [...running]
      .map(([step, detail]) => `${step.host.name}: ${briefTitle(step)}${detail && ` (${detail})`}`)
      .join('; ');
    terminal.progress(phase, finished / total);
    operation.progress({ phase, fraction: finished / total });
  };
  const runLane = async (steps: readonly Step[]): Promise<void> => {
    for (const step of steps) {
      if (failure.signal.aborted) return;
      const startMs = performance.now();
      const report = (detail: string): void => {
        running.set(step, detail);
        showProgress();
      };
      report('');
      await operation.confirm(holdAt(step, steps, stages));
      const execute = executors[step.kind] as (runner: StepRunner, step: Step) => Promise<unknown>;
      const own = { parent: operation.id, report, show, earlierSteps: steps.slice(0, steps.indexOf(step)) };
      await execute(new StepRunner(step, { ...context, ...own }, failure.signal), step);
      running.delete(step);
      finished += 1;
      terminal.talk(
        `[${finished}/${total}] ${step.host.name}: ${stepTitle(step)} (${((performance.now() - startMs) / 1000).toFixed(1)} s)`,
      );
    }
  };
  for (const stage of stages) {
    await Promise.all(lanesOf(stage).map((lane) => runLane(lane).catch((error: unknown) => failure.abort(error))));
    failure.signal.throwIfAborted();
  }
}

/** A journal repeats the progress every few seconds, and an update can name a hundred packages. */
function briefTitle(step: Step): string {
  const isLong = step.kind === 'install' && step.packages.length > PACKAGES_NAMED_MAX;
  return stepTitle(isLong ? { ...step, packages: [`${step.packages.length} packages`] } : step);
}

function lanesOf({ isParallel, steps }: Stage): readonly (readonly Step[])[] {
  if (!isParallel) return [steps];
  return [...new Set(steps.map(({ host }) => host.address))].map((address) =>
    steps.filter(({ host }) => host.address === address),
  );
}
