// Plans and runs `setup update --all` for this node alone.
import { rm } from 'node:fs/promises';
import { hasFinding } from '../../client/planned-work/findings.ts';
import type { RunningOperation } from '../../client/record/operation.ts';
import { reasonOf } from '../../core/basics/thrown.ts';
import { operationText } from '../../core/operations/record.ts';
import type { Terminal } from '../../ctl/terminal/terminal.ts';
import { SETUP_ERRORS } from '../../errors/features/setup.ts';
import { UPDATE_MARKER } from '../../postgres/observe/fitness/update-marker.ts';
import { Refusal } from '../../system/refusal.ts';
import { STOP_MS, switchover } from '../apply/cluster-actions.ts';
import { executePlan } from '../apply/execute-plan.ts';
import { runApt } from '../apply/host-actions.ts';
import { UNRECORDED } from '../apply/recorded.ts';
import type { Executors } from '../apply/step-runner.ts';
import { leaderOf, type ObservedHost } from '../observe/facts.ts';
import { nodeClient } from '../observe/node-access.ts';
import { readFacts } from '../observe/observe.ts';
import { runningVersion } from '../plan/major-upgrade.ts';
import { type Action, type Step, stepsOf } from '../plan/step.ts';
import { script } from '../remote/script.ts';
import { PATHS, UNITS } from '../render/layout.ts';
import { replacePackages, UPDATE_EXECUTORS } from '../update/actions.ts';
import { type Health, hostObstacle } from '../update/host-verdict.ts';
import type { UpdateInput } from '../update/input.ts';
import { withExtensions } from '../update/machine.ts';
import { repairOf } from '../update/next-move.ts';
import { readMachine, readSoftware } from '../update/observe.ts';
import { allPrograms } from '../update/packages.ts';
import { planUpdate } from '../update/plan.ts';
import { checkWithout, earlyRestartScript, leaveSync, type ReadHealth } from '../update/turn.ts';
import { switchoverObstacle } from './losses.ts';
import { type NodeContext, ownPoolFault, readNodeHealth } from './observe.ts';
import type { FixedVersions } from './round.ts';
import type { NoTurn, Prepared } from './run-window.ts';
import { runNewTurn } from './unchanged-turn.ts';
import { followPhased, limitVersions, missingVersion, namedPackages, versionsAfter } from './versions.ts';

/** A turn that has begun waits for these. It does not wait for a backup, which could leave it half done for hours. */
const OVERRIDING_KINDS = new Set([
  'restore',
  'undo',
  'setup',
  'rolling restart',
  'rotation',
  'switchover',
  'reinitialize',
]);
const OVERRIDING_MS = 1_800_000;
const POOL_MS = 60_000;
const STALE_LISTS = '"apt-get update" failed, so there may be newer versions';

export class NodeUpdate {
  readonly #context: NodeContext;
  readonly #terminal: Terminal;

  constructor(context: NodeContext, terminal: Terminal) {
    this.#context = context;
    this.#terminal = terminal;
  }

  async prepare(fixed: FixedVersions['packages'] | undefined, isResuming: boolean): Promise<Prepared | NoTurn> {
    const health = await readNodeHealth(this.#context);
    const trouble = await this.#trouble(health, isResuming);
    if (trouble !== undefined && isResuming) await this.#relieve(health);
    return trouble ?? this.#plan(fixed, isResuming, health);
  }

  /** Hands over or restarts if an interrupted turn has left this node's sessions failing. The rest of the turn can wait. */
  async #relieve(health: Health): Promise<void> {
    const { name } = this.#context.host;
    const move = hasFinding(health, 'library_unloadable', name) ? repairOf(name, health) : undefined;
    if (move?.kind === 'switchover') await this.#execute([{ ...move, isRepair: true }]);
    if (move?.kind !== 'restart') return;
    const restart = earlyRestartScript(this.#context.spec.name, name, move.role);
    await this.#execute([{ kind: 'runScript', title: 'restart PostgreSQL', script: restart, timeoutMs: STOP_MS }]);
  }

  async #plan(
    fixed: FixedVersions['packages'] | undefined,
    isResuming: boolean,
    health: Health,
  ): Promise<Prepared | NoTurn> {
    const survey = await this.#survey(fixed);
    if ('state' in survey) return survey;
    const { host, programs } = survey;
    const steps = stepsFor({ spec: this.#context.spec, hosts: [host], programs, health });
    if ('state' in steps) return steps;
    const reason = host.software.hasFreshLists ? host.machine.omission : STALE_LISTS;
    const installs = steps.flatMap((step) => (step.kind === 'install' ? step.packages : []));
    const versions = versionsAfter(host.machine, installs, programs, reason !== undefined);
    if (steps.length === 0 && !isResuming) return { state: 'current', reason, versions };
    const loss = await this.#loss(steps);
    if (loss !== undefined) return loss;
    const isPreparation = ({ kind }: Step): boolean => kind === 'checkPackages' || kind === 'download';
    await this.#execute(steps.filter(isPreparation));
    const changes = steps.filter((step) => !isPreparation(step));
    return {
      report: { ...namedPackages(installs, programs), reason },
      versions,
      recheck: () => this.#recheck(steps, health),
      run: (operation, beforeReboot) => {
        const execute = (some: readonly Action[]): Promise<void> =>
          this.#execute(some, operation, this.#executors(beforeReboot));
        const dataDir = this.#context.fixed['postgresql.data_dir'];
        const unmark = (): Promise<void> => rm(UPDATE_MARKER, { force: true });
        return isResuming ? execute(changes) : runNewTurn(changes, { name: host.name, dataDir, execute, unmark });
      },
    };
  }

  async verify(operation: RunningOperation): Promise<void> {
    const { facts, roles } = await this.#observe();
    const units = Object.values(UNITS).filter((unit) => facts.services.get(unit)?.isEnabled);
    const actions: readonly Action[] = [
      ...(roles.includes('etcd') ? [{ kind: 'waitEtcd' } as const] : []),
      { kind: 'waitMember' },
      { kind: 'waitServices', units, renewed: [] },
    ];
    await this.#execute(actions, operation, {
      waitServices: async (runner, step) => {
        await UPDATE_EXECUTORS.waitServices(runner, step);
        await runner.until(POOL_MS, () => ownPoolFault(this.#context));
        const { isOk, why } = await runner.try('apt-get -qq autoclean');
        if (!isOk) runner.context.warn(`could not delete outdated downloads: ${why}`);
      },
    });
  }

  async #observe(): Promise<ObservedHost> {
    const seen = await readFacts(this.#context.host, this.#context);
    if ('code' in seen) throw new Refusal(seen);
    return seen;
  }

  async #survey(fixed: FixedVersions['packages'] | undefined) {
    const context = this.#context;
    const seen = await this.#observe();
    const major = context.fixed['postgresql.version'];
    if (seen.facts.files.has(PATHS.adoption) || (runningVersion({ hosts: [seen], leaving: [] }) ?? major) !== major)
      return waiting('an adoption or a major upgrade has yet to be finished with "kornakctl setup apply"');
    const software = await readSoftware(seen, allPrograms(major), context);
    const read = await readMachine(seen, context);
    const programs = withExtensions(allPrograms(major), [...read.packages.keys()], major);
    const offered = followPhased(read, programs, fixed);
    const machine = limitVersions(offered, fixed);
    const reason = machine.obstacle ?? missingVersion(offered, programs, fixed);
    if (reason !== undefined) return waiting(reason);
    return { host: { ...seen, machine, software: { ...software, packages: machine.packages } }, programs };
  }

  /** Asks the verdict. A turn that has begun is better finished, so it needs only what its remaining steps check. */
  async #trouble(health: Health, isResuming: boolean): Promise<NoTurn | undefined> {
    const { host, spec } = this.#context;
    const reason =
      hostObstacle({ caution: isResuming ? 'online' : 'unattended', host }, spec, health)?.reason ??
      (isResuming ? undefined : await ownPoolFault(this.#context));
    return reason === undefined ? undefined : waiting(reason);
  }

  async #loss(steps: readonly Step[]): Promise<NoTurn | undefined> {
    return steps.some(({ kind }) => kind === 'switchover') ? switchoverObstacle(this.#context) : undefined;
  }

  async #recheck(steps: readonly Step[], planned: Health): Promise<NoTurn | undefined> {
    const health = await readNodeHealth(this.#context);
    if (leaderOf(health.members)?.name !== leaderOf(planned.members)?.name) return waiting('the primary has changed');
    return (await this.#trouble(health, false)) ?? this.#loss(steps);
  }

  #executors(beforeReboot: () => Promise<void>): Partial<Executors> {
    const read: ReadHealth = (_, asksDoctor) => readNodeHealth(this.#context, asksDoctor);
    return {
      switchover: (runner, { candidates }) =>
        switchover(runner, candidates, { isUpdating: true, acceptedLosses: this.#context.acceptedLosses }),
      leaveSync: (runner, step) => leaveSync(runner, step, read),
      checkWithout: async (runner, step) => {
        const other = (): Promise<string | undefined> => overridingOperation().catch(reasonOf);
        const check = (): Promise<void> => checkWithout(runner, step, read);
        // The check can take minutes, in which another operation may start.
        await runner.until(OVERRIDING_MS, async () => (await other()) ?? check().then(other));
      },
      // New package lists could make apt do something else than what was checked.
      install: (runner, { packages }) =>
        replacePackages(runner, packages, () => runApt(runner, [script('apply/apt.sh', 'install', ...packages)])),
      async reboot(runner, step) {
        await beforeReboot();
        await UPDATE_EXECUTORS.reboot(runner, step);
      },
    };
  }

  /** The turn's hold on alerts stays the same in every step. */
  #execute(actions: readonly Action[], operation?: RunningOperation, executors?: Partial<Executors>): Promise<void> {
    const steps = actions.map((action) => ({ ...action, host: this.#context.host }));
    const plan = { stages: [{ title: 'Update', isParallel: false, steps }], isComplete: true, notes: [] };
    const context = { ...this.#context, executors: { ...UPDATE_EXECUTORS, ...executors } };
    const { id, signal, progress } = operation ?? UNRECORDED;
    return executePlan(plan, context, this.#terminal, {
      id,
      signal,
      progress,
      confirm: async () => operation?.confirm(),
    }).finally(() => this.#terminal.progress(undefined));
  }
}

function waiting(reason: string): NoTurn {
  return { state: 'waiting', reason };
}

function stepsFor(input: Pick<UpdateInput, 'spec' | 'hosts' | 'programs' | 'health'>): readonly Step[] | NoTurn {
  try {
    return stepsOf(planUpdate({ ...input, files: [], ownAddresses: [], reboot: false, allowDowntime: false }).stages);
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
    const { code, message } = error.problem;
    return { state: code === SETUP_ERRORS.needsDowntime.code ? 'skipped' : 'waiting', reason: message };
  }
}

async function overridingOperation(): Promise<string | undefined> {
  const { dcs, cluster } = await nodeClient();
  const records = await dcs.operations(cluster).list();
  const other = records.find(({ kind, state }) => state === 'running' && OVERRIDING_KINDS.has(kind));
  return other && `${operationText(other)} is running`;
}
