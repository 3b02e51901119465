// Decides the steps from what was observed to what the cluster file describes. It does no I/O.
import { KEPT_TAG } from '../../core/model/restore.ts';
import { SETUP_ERRORS } from '../../errors/features/setup.ts';
import { Refusal } from '../../system/refusal.ts';
import { type Host, hostLabel, isSameHost } from '../cluster-file/cluster-spec.ts';
import { isReady, isServing, leaderOf, type LeavingHost, type Observation, ownSystemId } from '../observe/facts.ts';
import type { Blueprint, BlueprintBase } from '../render/blueprint.ts';
import { finalBlueprint, hostSetup, unitsOf } from '../render/host-setup.ts';
import { type Unit, UNITS } from '../render/layout.ts';
import { bootstrapNotes } from './bootstrap-notes.ts';
import { accessActions, applicationActions, cleanupActions, settingsActions } from './cluster-steps.ts';
import { applicationNotes, connectionNotes } from './connection-notes.ts';
import { archiveNotes } from './disk-notes.ts';
import { EtcdModel } from './etcd-model.ts';
import { stopAtOldAddress } from './new-address.ts';
import { HostModel } from './host-model.ts';
import { hostNotes } from './host-notes.ts';
import { installActions, tablespaceChecks } from './install-steps.ts';
import { withLookupChange } from './lookup-change.ts';
import { extensionActions, type UpgradeChoices, upgradeFlags, upgradeNotes, versionChange } from './major-upgrade.ts';
import { candidatesFor, checkGoodCopyStays, clusterFacts, lastCopies, withTagsOf } from './node-removal.ts';
import { accountActions } from './postgres-account.ts';
import { onlyTestsRepositories, repositoryChecks, repositoryNotes } from './repository-checks.ts';
import { siteNotes } from './site-notes.ts';
import { quorumNotes, standbyNotes } from './standby-notes.ts';
import { outlastClones, stopRequiringStandby } from './standby-steps.ts';
import { type Plan, type Stage, type Step, stepsOf } from './step.ts';
import { checkOneHost, checkTransition, type Transition, transitionOf } from './transition.ts';
import { configAfter } from './unprotected.ts';
import { updateNotes } from './update-notes.ts';

export interface PlanInput {
  readonly observation: Observation;
  readonly base: BlueprintBase;
  /** Keeps the poolers' old lookup in a plan for another command, which must not wait until the user's own poolers have changed. */
  readonly keepsOldLookup?: boolean | undefined;
  readonly upgrade?: UpgradeChoices;
  /** For hosts that lack Kornak. */
  readonly packageFile: string | undefined;
}

/** Throws Refusal if a step would risk etcd's quorum or the only current copy of the data, or overwrite a foreign file. */
export function makePlan(input: PlanInput): Plan {
  const { observation, base } = input;
  const transition = transitionOf(base.spec, observation);
  if (observation.hosts.length < base.spec.hosts.length) {
    checkOneHost(observation, transition);
    return new Planner(input, transition).planOneHost();
  }
  checkTransition(base.spec, observation, transition);
  checkGoodCopyStays(base.spec, observation);
  return withLookupChange(input, (changed) => new Planner(changed, transition).plan());
}

class Planner {
  readonly #input: PlanInput;
  readonly #transition: Transition;
  /** The hosts of the file, and those that leave last. */
  readonly #models: readonly HostModel[];
  readonly #etcd: EtcdModel | undefined;
  readonly #final: Blueprint;
  readonly #interim: Blueprint;
  readonly #stages: Stage[] = [];
  readonly #notes: string[] = [];
  /** The node that stays stopped as the way back from a major upgrade. No step waits for it. */
  #kept: string | undefined;

  constructor(input: PlanInput, transition: Transition) {
    const { observation, base } = input;
    const present = [...observation.hosts, ...transition.leaveLast];
    this.#input = input;
    this.#transition = transition;
    this.#kept = observation.cluster?.members.find(({ data }) => data.tags?.[KEPT_TAG] === true)?.name;
    this.#models = transition.hosts.flatMap((host) => {
      const facts = present.find((each) => isSameHost(each, host))?.facts;
      return facts === undefined ? [] : [new HostModel(host, facts)];
    });
    this.#etcd =
      observation.etcd &&
      new EtcdModel(
        observation.etcd,
        this.#models.map(({ host }) => host),
      );
    this.#final = finalBlueprint(base);
    const keys = [...this.#final.dynamicKeys, ...present.flatMap(({ facts }) => facts?.manifest?.dynamicKeys ?? [])];
    const dynamicKeys = [...new Map(keys.map((path) => [JSON.stringify(path), path])).values()];
    this.#interim = { ...this.#final, hosts: transition.hosts, dynamicKeys };
  }

  plan(): Plan {
    const { isLive, leaveFirst, leaveLast } = this.#transition;
    const { cluster } = this.#input.observation;
    this.#install();
    this.#upgrade();
    this.#startStopped();
    if (isLive && cluster === undefined) {
      if (onlyTestsRepositories(this.#stages)) throw new Refusal(SETUP_ERRORS.clusterSilent());
      this.#notes.push(
        'The cluster does not answer, so this plan only starts its services. Apply the file again afterwards.',
      );
      return this.#finish(false);
    }
    this.#add(stopRequiringStandby(this.#input.observation, this.#interim));
    for (const host of leaveFirst.toSorted((a, b) => this.#leaderLast(a, b))) this.#removeFirst(host);
    this.#add(outlastClones(this.#input.observation, leaveFirst, configAfter({ stages: this.#stages }, this.#input)));
    this.#admit();
    this.#serial(
      'Update and start services',
      this.#models.flatMap((model) => this.#converge(model, this.#interim)),
    );
    this.#changeCluster();
    this.#retire();
    for (const host of leaveLast) this.#noteKeptData(host);
    const cleanup = cleanupActions(this.#final.spec, this.#transition.hosts, this.#input.observation);
    this.#serial(
      'Clean up',
      cleanup.flatMap((action) => this.#staying('database')[0]?.step(action) ?? []),
    );
    const staying = this.#models.filter(({ host }) => this.#finalHost(host) !== undefined);
    this.#serial(
      'Update the remaining hosts',
      staying.flatMap((model) => this.#converge(model, this.#final)),
    );
    return this.#finish();
  }

  /** For `--local`. It cannot see the other hosts, so it does not wait for them, and removes none. */
  planOneHost(): Plan {
    const { observation } = this.#input;
    const [model] = this.#models;
    if (model === undefined) return this.#finish();
    const { host, facts } = model;
    const dropsRole = host.roles.length > (this.#finalHost(host)?.roles.length ?? 0);
    if (dropsRole) throw new Refusal(SETUP_ERRORS.localRemoval());
    const hasPrimary = leaderOf(observation.cluster?.members ?? []) !== undefined;
    const peers = this.#final.etcdHosts.filter((each) => !isSameHost(each, host));
    const blueprint = hasPrimary ? this.#interim : { ...this.#final, dynamicKeys: this.#interim.dynamicKeys };
    this.#install();
    if (hasPrimary) this.#add(stopRequiringStandby(observation, this.#interim));
    const steps = this.#converge(model, blueprint).flatMap((step): readonly Step[] => {
      if (step.kind === 'start' && step.unit === UNITS.etcd && !facts.hasEtcdData)
        return [model.step({ kind: 'joinEtcd', peers, orCreate: true })];
      return !hasPrimary && (step.kind === 'waitEtcd' || step.kind === 'waitMember') ? [] : [step];
    });
    this.#serial('Configure and start this host', steps);
    if (hasPrimary) {
      this.#changeCluster();
      this.#serial('Record the settings', this.#converge(model, this.#final));
    } else
      this.#notes.push(
        'Apply the file on the other hosts too. Then apply it again on one node, to create the databases and users.',
      );
    return this.#finish(hasPrimary);
  }

  #install(): void {
    const { observation, base, packageFile } = this.#input;
    const steps = observation.hosts.flatMap((host) => {
      const actions = [...installActions(host, base, packageFile), ...tablespaceChecks(host, observation)];
      return [...accountActions(host, observation), ...actions, ...repositoryChecks(host, base, observation)].map(
        (action) => this.#modelOf(host)?.step(action) ?? { ...action, host },
      );
    });
    this.#add({ title: 'Install packages', isParallel: !this.#transition.isLive, steps });
  }

  /** It comes before any file changes, so that the hosts are as they were if it is refused or rolled back. */
  #upgrade(): void {
    const { observation, base, upgrade } = this.#input;
    const change = versionChange(base.spec, observation);
    const [node] = this.#staying('database');
    if (change === undefined || node === undefined) return;
    const installs = this.#staying('database').flatMap((model) =>
      extensionActions({ ...model.host, facts: model.facts }, change.to, base.versions?.get(model.host.name)).map(
        (action) => model.step(action),
      ),
    );
    const step = node.step({ kind: 'majorUpgrade', ...change, flags: upgradeFlags(upgrade) });
    this.#serial('Upgrade PostgreSQL', [...installs, step]);
    this.#notes.push(...upgradeNotes(change, base.spec, upgrade?.keep));
    this.#kept = upgrade?.keep ?? this.#kept;
  }

  /** Starts etcd members and nodes that belong to the cluster already, or all of them for a new cluster. They need each other to come up. */
  #startStopped(): void {
    const { isLive } = this.#transition;
    const isMember = ({ host, facts }: HostModel): boolean =>
      this.#etcd === undefined || (facts.hasEtcdData && this.#etcd.member(host)?.isLearner === false);
    const etcd = this.#staying('etcd').filter((model) => isMember(model) && !model.isRunning(UNITS.etcd));
    const isEtcdComplete = this.#staying('etcd').every(isMember);
    // A node with a new address cannot stream until the others admit it.
    const isAdmitted = ({ host, facts }: HostModel): boolean =>
      ownSystemId(facts) !== undefined && !this.#transition.leaveFirst.some(({ name }) => name === host.name);
    const nodes = this.#staying('database').filter(
      (model) => (isLive ? isAdmitted(model) : isEtcdComplete) && !model.isRunning(UNITS.agent),
    );
    for (const { host } of etcd) this.#etcd?.started(host);
    const start = (model: HostModel, units: readonly Unit[]): readonly Step[] => {
      const setup = hostSetup(model.host, this.#beforeJoins());
      const wanted = setup.units.filter((unit) => unit === UNITS.firewall || units.includes(unit));
      return [...model.write(setup.files), ...wanted.flatMap((unit) => this.#withWait(model, model.start(unit)))];
    };
    this.#add({ title: 'Start etcd', isParallel: true, steps: etcd.flatMap((model) => start(model, [UNITS.etcd])) });
    const starting =
      isLive || !isEtcdComplete ? nodes : this.#models.filter(({ host }) => this.#finalHost(host) !== undefined);
    const units = isLive ? [UNITS.agent] : [UNITS.agent, UNITS.haproxy, UNITS.pgbouncer, UNITS.router, UNITS.gate];
    this.#add({
      title: 'Start the cluster',
      isParallel: true,
      steps: starting.flatMap((model) => start(model, units)),
    });
  }

  /** Lets the new hosts through the firewall, pg_hba.conf and the proxies, and then adds them to etcd. */
  #admit(): void {
    const etcd = this.#etcd;
    const blueprint = this.#beforeJoins();
    const updates = this.#models.flatMap((model) => {
      const setup = hostSetup(model.host, blueprint);
      // Agents and routers are restarted for new etcd members only when those run.
      const refresh = (unit: Unit): readonly Step[] => (unit === UNITS.etcd ? [] : model.refresh(unit, false));
      return [...this.#stopTurnedOff(model), ...model.write(setup.files), ...setup.units.flatMap(refresh)];
    });
    this.#serial('Update the configuration', updates);
    if (etcd === undefined) return;
    const joiners = this.#staying('etcd').filter(
      ({ host, facts }) => !facts.hasEtcdData || etcd.member(host)?.isLearner !== false,
    );
    // A member that has lost its data must not come back under its old identity.
    const removals = joiners.filter(({ facts }) => !facts.hasEtcdData).flatMap(({ host }) => etcd.remove(host));
    const joins = joiners.flatMap((model) => {
      const firewall = this.#final.spec.firewall === undefined ? [] : model.start(UNITS.firewall);
      model.start(UNITS.etcd);
      return [...firewall, etcd.add(model.host)];
    });
    this.#serial('Add members to etcd', [...removals, ...joins]);
  }

  /** If all of etcd moves, the nodes keep using the old members until the new ones run. */
  #beforeJoins(): Blueprint {
    const isMember = (host: Host): boolean =>
      this.#etcd?.member(host)?.isHealthy !== false && this.#etcd?.member(host) !== undefined;
    if (this.#etcd === undefined || this.#interim.etcdHosts.some(isMember)) return this.#interim;
    return { ...this.#interim, etcdHosts: this.#interim.hosts.filter(isMember) };
  }

  #converge(model: HostModel, blueprint: Blueprint): readonly Step[] {
    const host = blueprint.hosts.find((each) => isSameHost(each, model.host)) ?? model.host;
    const setup = hostSetup(host, blueprint);
    // Services that are about to be removed are neither started nor restarted.
    const kept = this.#finalHost(host);
    const units = kept === undefined ? [] : unitsOf(kept, blueprint);
    const files = [...this.#stopTurnedOff(model), ...model.write(setup.files)];
    const services = setup.units.flatMap((unit) => {
      const isKept = units.includes(unit);
      const steps = [...(isKept ? model.start(unit) : []), ...model.refresh(unit, isKept || unit === UNITS.agent)];
      if (unit === UNITS.etcd && steps.some(({ kind }) => kind === 'restart')) this.#etcd?.check('restart', host);
      return this.#withWait(model, steps);
    });
    return [...files, ...services];
  }

  /** Services that the file has turned off stop before their files are deleted. */
  #stopTurnedOff(model: HostModel): readonly Step[] {
    const { firewall, proxy } = this.#final.spec;
    return [
      ...(firewall === undefined ? model.stop(UNITS.firewall) : []),
      ...(proxy.virtualIp === undefined ? model.stop(UNITS.keepalived) : []),
      ...(!proxy.hasGate && this.#surplus(model).includes(UNITS.gate) ? model.stop(UNITS.gate) : []),
    ];
  }

  #withWait(model: HostModel, steps: readonly Step[]): readonly Step[] {
    const last = steps.at(-1);
    if (last?.kind !== 'start' && last?.kind !== 'restart') return steps;
    if (last.unit === UNITS.etcd) return [...steps, model.step({ kind: 'waitEtcd' })];
    return last.unit === UNITS.agent ? [...steps, model.step({ kind: 'waitMember' })] : steps;
  }

  #changeCluster(): void {
    const { cluster } = this.#input.observation;
    const [node] = this.#staying('database');
    if (node === undefined) return;
    // An earlier run may have been interrupted while a node was starting.
    const started = stepsOf(this.#stages).filter(({ kind }) => kind === 'waitMember');
    const waiting = this.#staying('database').filter(
      ({ host }) =>
        !started.some((step) => isSameHost(step.host, host)) &&
        !cluster?.members.some((member) => member.name === host.name && isReady(member)),
    );
    const contexts = new Map(this.#models.flatMap(({ facts }) => [...facts.parameters]));
    const config = cluster?.config && configAfter({ stages: this.#stages }, this.#input);
    const settings = cluster === undefined ? [] : settingsActions({ ...cluster, config }, this.#interim, contexts);
    const access = [accessActions, applicationActions].flatMap((plan) => plan(this.#final.spec, cluster?.catalog));
    const isChanging =
      settings.length + access.length > 0 || this.#models.some((model) => this.#surplus(model).length > 0);
    if (isChanging)
      this.#add({
        title: 'Wait for the nodes',
        isParallel: true,
        steps: waiting.map((model) => model.step({ kind: 'waitMember' })),
      });
    this.#serial(
      'Change the settings',
      settings.map((action) => node.step(action)),
    );
    this.#serial(
      'Create databases and users',
      access.map((action) => node.step(action)),
    );
  }

  /** Replicas go first, so that a node that stays becomes the synchronous standby before the switchover. */
  #retire(): void {
    const nodes = this.#staying('database').map(({ host }) => host);
    const ordered = this.#models.toSorted((a, b) => this.#leaderLast(a.host, b.host));
    const mayHaveMoved = this.#stages.some(({ steps }) =>
      steps.some(({ kind }) => kind === 'switchover' || kind === 'rollingRestart'),
    );
    for (const model of ordered) {
      const kept = this.#finalHost(model.host);
      const switchover = this.#isLeader(model.host) || mayHaveMoved ? nodes : undefined;
      const steps = this.#stopSurplus(model, switchover);
      if (kept === undefined) this.#serial(`Remove ${model.host.name}`, [...steps, ...model.write([])]);
      else this.#serial(`Remove services from ${kept.name}`, steps);
    }
  }

  #removeFirst(host: LeavingHost): void {
    if (host.facts === undefined) {
      const isReused = this.#staying('etcd').some(
        (model) => model.host.address === host.address && model.facts.hasEtcdData,
      );
      this.#serial(`Remove ${host.name}`, isReused ? [] : (this.#etcd?.remove(host) ?? []));
      const moved = this.#models.find(({ facts }) => facts.manifest?.host === host.name);
      if (moved !== undefined) this.#serial(`Prepare ${host.name} for its new address`, stopAtOldAddress(moved, host));
      else if (!this.#final.hosts.some(({ address }) => address === host.address))
        this.#notes.push(
          `${hostLabel(host)} is unreachable or no longer set up, and is left as it is. Do not let its services start again.`,
        );
      return;
    }
    const members = this.#input.observation.cluster?.members ?? [];
    const removed = this.#transition.leaveFirst.map(({ name }) => name);
    const others = this.#transition.hosts.filter(
      ({ name }) => !removed.includes(name) && members.some((member) => member.name === name && isServing(member)),
    );
    if (this.#isLeader(host) && others.length === 0)
      throw new Refusal(
        SETUP_ERRORS.dataAtRisk({
          host: hostLabel(host),
          reason: 'it is the primary, and no replica that keeps its address is streaming from it',
        }),
      );
    const model = new HostModel(host, host.facts);
    this.#serial(`Remove ${hostLabel(host)}`, [
      ...this.#stopSurplus(model, this.#isLeader(host) ? others : undefined),
      ...model.write([]),
    ]);
    this.#noteKeptData(host);
  }

  /** `successors` are the nodes to choose from if this one may be the primary by then. */
  #stopSurplus(model: HostModel, successors: readonly Host[] | undefined): readonly Step[] {
    const surplus = this.#surplus(model);
    const stop = (...units: readonly Unit[]): readonly Step[] =>
      surplus.filter((unit) => units.includes(unit)).flatMap((unit) => model.stop(unit));
    const leavesEtcd = this.#finalHost(model.host)?.roles.includes('etcd') !== true;
    const etcdHost = surplus.includes(UNITS.agent) ? this.#etcd?.healthyHost() : undefined;
    return [
      ...(successors !== undefined && surplus.includes(UNITS.agent)
        ? [model.step({ kind: 'switchover', candidates: this.#candidates(model.host, successors) })]
        : []),
      ...stop(UNITS.keepalived, UNITS.router, UNITS.pgbouncer, UNITS.haproxy, UNITS.gate, UNITS.agent),
      ...(etcdHost === undefined ? [] : [{ kind: 'deleteMemberKey', host: etcdHost, name: model.host.name } as const]),
      ...(leavesEtcd ? (this.#etcd?.remove(model.host) ?? []) : []),
      ...stop(UNITS.etcd, UNITS.firewall),
    ];
  }

  #candidates(host: Host, nodes: readonly Host[]): readonly string[] {
    const config = configAfter({ stages: this.#stages }, this.#input);
    const facts = clusterFacts({ members: [], ...this.#input.observation.cluster, config });
    // A host that leaves first does so before any file changes.
    const isFirst = this.#transition.leaveFirst.some((each) => isSameHost(each, host));
    return candidatesFor(host, nodes, isFirst ? facts : withTagsOf(nodes, facts));
  }

  #surplus(model: HostModel): readonly Unit[] {
    const kept = this.#finalHost(model.host);
    return model.surplusUnits({ units: kept === undefined ? [] : unitsOf(kept, this.#final) });
  }

  #noteKeptData(host: LeavingHost): void {
    const isLastCopy = lastCopies(this.#final.spec, this.#input.observation).some((each) => isSameHost(each, host));
    if (ownSystemId(host.facts) !== undefined && !isLastCopy)
      this.#notes.push(
        `${hostLabel(host)} keeps its data in ${this.#final.fixed['postgresql.data_dir']}. Delete it when you no longer need it.`,
      );
  }

  #isLeader({ name }: Host): boolean {
    return leaderOf(this.#input.observation.cluster?.members ?? [])?.name === name;
  }

  #leaderLast(a: Host, b: Host): number {
    return Number(this.#isLeader(a)) - Number(this.#isLeader(b));
  }

  #finalHost(host: Host): Host | undefined {
    return this.#final.hosts.find((each) => isSameHost(each, host));
  }

  #modelOf(host: Host): HostModel | undefined {
    return this.#models.find((model) => isSameHost(model.host, host));
  }

  #staying(role: Host['roles'][number]): readonly HostModel[] {
    return this.#models.filter(({ host }) => this.#finalHost(host)?.roles.includes(role));
  }

  #serial(title: string, steps: readonly Step[]): void {
    this.#add({ title, isParallel: false, steps });
  }

  #add(stage: Stage): void {
    const steps = stage.steps.filter(({ kind, host }) => kind !== 'waitMember' || host.name !== this.#kept);
    if (steps.length > 0) this.#stages.push({ ...stage, steps });
  }

  #finish(isComplete = true): Plan {
    const { spec } = this.#final;
    this.#notes.push(...connectionNotes(this.#final, this.#input.observation.cluster));
    this.#notes.push(...applicationNotes(stepsOf(this.#stages)));
    this.#notes.push(...siteNotes(this.#interim, this.#input.observation.cluster?.config));
    const config = configAfter({ stages: this.#stages }, this.#input);
    const running = this.#input.observation.cluster?.config;
    this.#notes.push(...archiveNotes(this.#stages, config, running));
    if (running !== undefined || !this.#transition.isLive) this.#notes.push(...standbyNotes(spec, config, running));
    this.#notes.push(...quorumNotes(spec, config, this.#input.observation.cluster));
    if (running !== undefined) this.#notes.push(...bootstrapNotes(this.#stages, config, running));
    this.#notes.push(...updateNotes(this.#input.observation.hosts, spec), ...repositoryNotes(this.#stages, spec));
    return {
      stages: this.#stages,
      isComplete,
      notes: [...this.#notes, ...hostNotes(this.#input.observation.hosts, this.#stages, spec)],
    };
  }
}
