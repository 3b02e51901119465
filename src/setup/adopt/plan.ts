// Decides the steps of an adoption. It does no I/O. Every step can be repeated, and those whose result is observed are left out.
import type { JsonRecord } from '../../core/basics/json-record.ts';
import { booleanFromWord } from '../../core/settings/boolean-word.ts';
import { mergePatch } from '../../core/settings/merge-patch.ts';
import { hostsWith } from '../cluster-file/cluster-spec.ts';
import { pathsOf, valueAt, withoutPaths, withValue } from '../cluster-file/setting-paths.ts';
import { isRunning, leaderOf, type ObservedHost } from '../observe/facts.ts';
import { accessActions, applicationActions } from '../plan/cluster-steps.ts';
import { HostModel } from '../plan/host-model.ts';
import { installActions } from '../plan/install-steps.ts';
import { withFirstLookup } from '../plan/lookup-change.ts';
import { makePlan, type PlanInput } from '../plan/make-plan.ts';
import { accountActions } from '../plan/postgres-account.ts';
import { standbyNotes } from '../plan/standby-notes.ts';
import { bridgeToFirstStandby } from '../plan/standby-steps.ts';
import type { Action, Plan, Stage, Step } from '../plan/step.ts';
import type { Blueprint } from '../render/blueprint.ts';
import { configPatch, initialConfig, statedPatch, withEssentials } from '../render/dynamic-config.ts';
import { finalBlueprint, hostSetup, unitsOf } from '../render/host-setup.ts';
import { PATHS, type Unit, UNITS } from '../render/layout.ts';
import { REQUIRE_STANDBY } from '../render/possible-standbys.ts';
import { consumerSlots, hasOwnArchiving, listItems, SOCKET_DIR } from './import.ts';
import { libraryPath, textAt } from './inspect.ts';
import { changeNotes } from './notes.ts';
import type { Adoption, SourceNode } from './observe.ts';
import { type RestartMethod, restartMethod, restartReasons } from './restarts.ts';
import type { Needs } from '../plan/adopt-steps.ts';

const DURABILITY = [...pathsOf('synchronous_mode'), REQUIRE_STANDBY];

/** `input` has the hosts as `adoptedView` shows them. */
export function planAdoption(adoption: Adoption, input: PlanInput): Plan {
  return new AdoptionPlanner(adoption, withFirstLookup(input)).plan();
}

function serial(title: string, steps: readonly Step[]): Stage {
  return { title, isParallel: false, steps };
}

function parallel(title: string, steps: readonly Step[]): Stage {
  return { title, isParallel: true, steps };
}

function on({ name, address, roles, sshHost }: ObservedHost, ...actions: readonly Action[]): readonly Step[] {
  return actions.map((action) => ({ ...action, host: { name, address, roles, sshHost } }));
}

class AdoptionPlanner {
  readonly #adoption: Adoption;
  readonly #input: PlanInput;
  readonly #blueprint: Blueprint;
  readonly #models = new Map<string, HostModel>();
  readonly #newNodes: readonly ObservedHost[];
  readonly #restart: RestartMethod;

  constructor(adoption: Adoption, input: PlanInput) {
    const { hosts, cluster } = input.observation;
    this.#adoption = adoption;
    this.#input = input;
    this.#blueprint = finalBlueprint(input.base);
    this.#newNodes = hosts.filter((host) => host.roles.includes('database') && this.#source(host) === undefined);
    const config = cluster?.config ?? adoption.oldCluster?.config ?? this.#firstConfig() ?? {};
    this.#restart = restartMethod(
      adoption,
      input.base.spec,
      mergePatch(config, configPatch(config, this.#blueprint)).value,
    );
  }

  plan(): Plan {
    const { origin, sources } = this.#adoption;
    const { members = [], config } = this.#input.observation.cluster ?? {};
    const isLive =
      leaderOf(members) !== undefined &&
      config !== undefined &&
      config['pause'] !== true &&
      sources.every(({ facts }) => isRunning(facts, UNITS.agent));
    const first = serial('Restart the primary', this.#restart.kind === 'first' ? this.#restartInPlace(origin) : []);
    const back = on(origin, { kind: 'switchAndReturn', candidate: undefined, reasons: [] });
    const stages = [
      ...(isLive ? this.#continue(first) : [...this.#prepare(), this.#handOver(), first, ...this.#extend()]),
      serial('Restart PostgreSQL', this.#restarts()),
      serial('Return the primary to its host', origin.server.isStandby ? back : []),
      serial('Set the replication mode', this.#becomeSynchronous(config)),
      serial('Finish', [
        ...(this.#blueprint.spec.backup === undefined ? [] : on(origin, { kind: 'waitArchive' })),
        ...sources.flatMap((node) => on(node, { kind: 'retireOld', old: node.old })),
        ...sources.flatMap((node) => on(node, { kind: 'endAdoption' })),
      ]),
    ];
    const notes = [
      ...this.#restartNotes(),
      ...this.#modeNotes(),
      ...(this.#adoption.isUntouched ? changeNotes(this.#adoption, this.#blueprint) : []),
    ];
    return { stages: stages.filter(({ steps }) => steps.length > 0), isComplete: true, notes };
  }

  /** Nothing here touches PostgreSQL or its agent. */
  #prepare(): readonly Stage[] {
    const { observation, base, packageFile } = this.#input;
    const { sources, record, isUntouched } = this.#adoption;
    const install = observation.hosts.flatMap((host) => {
      const actions = installActions(host, base, packageFile).filter(
        ({ kind }) => this.#source(host) === undefined || kind !== 'dataDirectory',
      );
      return on(host, ...accountActions(host, observation), ...actions);
    });
    const configure = observation.hosts.flatMap((host) => [
      // A Kornak agent needs its old files until it has stopped.
      ...(record.agent === 'Kornak' && this.#source(host) !== undefined ? [] : this.#write(host)),
      ...(host.roles.includes('etcd')
        ? [...this.#start(host, [UNITS.firewall, UNITS.etcd]), ...on(host, { kind: 'waitEtcd' })]
        : []),
    ]);
    const nodes = observation.hosts.filter(({ roles }) => roles.includes('database'));
    return [
      parallel('Install packages', [
        ...install,
        ...nodes.flatMap((node) => on(node, { kind: 'checkNeeds', needs: this.#needs(node) })),
      ]),
      serial('Begin', isUntouched ? sources.flatMap((node) => on(node, { kind: 'beginAdoption', record })) : []),
      parallel('Configure the hosts', configure),
    ];
  }

  /** The old agents stop with the primary's last, and the new ones start with the primary's first. */
  #handOver(): Stage {
    const { origin, sources, record } = this.#adoption;
    const takeOver = (node: SourceNode): readonly Step[] => [
      ...this.#write(node),
      ...((node.isHandedOver ? this.#models.get(node.name)?.refresh(UNITS.agent) : undefined) ?? []),
      ...on(node, { kind: 'takeOver', old: node.old, config: this.#firstConfig() }),
    ];
    if (record.agent === undefined) {
      const checks = origin.isHandedOver ? [] : on(origin, { kind: 'checkEtcdIsFree' }, { kind: 'systemRoles' });
      const slots =
        origin.server.agent === undefined
          ? on(origin, { kind: 'checkSlots', names: origin.server.slots.map(({ name }) => name) })
          : [];
      return serial('Take over the server', [...checks, ...slots, ...takeOver(origin)]);
    }
    const remaining = sources.filter(({ isHandedOver }) => !isHandedOver);
    return serial('Replace the agents', [
      ...(this.#adoption.isUntouched ? this.#pause() : []),
      ...remaining.toReversed().flatMap((node) => on(node, { kind: 'stopOldAgent', old: node.old })),
      ...sources.flatMap(takeOver),
      ...on(origin, { kind: 'resumeCluster', changesStore: record.changesStore }),
    ]);
  }

  #pause(): readonly Step[] {
    const { origin, record } = this.#adoption;
    const { agent } = origin.server;
    const configPath = agent?.kind === 'Kornak' ? agent.configPath : PATHS.member;
    const config = this.#input.observation.cluster?.config ?? this.#adoption.oldCluster?.config;
    const stated = statedPatch({}, this.#blueprint);
    return on(origin, { kind: 'systemRoles' }, ...(record.changesStore ? [{ kind: 'startMigration' } as const] : []), {
      kind: 'pauseCluster',
      configPath,
      patch: config === undefined ? stated : withEssentials(stated, config, this.#blueprint),
    });
  }

  #extend(): readonly Stage[] {
    const { observation, base } = this.#input;
    const clone = (node: ObservedHost): readonly Step[] => [
      ...this.#start(node, [UNITS.firewall, UNITS.agent]),
      ...on(node, { kind: 'waitMember' }),
    ];
    const others = Object.values(UNITS).filter((unit) => unit !== UNITS.agent);
    return [
      parallel('Clone the new nodes', this.#newNodes.flatMap(clone)),
      parallel(
        'Start the other services',
        observation.hosts.flatMap((host) => this.#start(host, others)),
      ),
      serial(
        'Create databases and users',
        on(this.#adoption.origin, ...accessActions(base.spec, undefined), ...applicationActions(base.spec, undefined)),
      ),
    ];
  }

  /** A running cluster is changed as usual, which can also replace a node. Only the restarts differ. */
  #continue(first: Stage): readonly Stage[] {
    const { observation } = this.#input;
    const { cluster } = observation;
    // The old cluster may have the poolers' function, while its role has no password or cannot log in.
    const catalog = cluster?.catalog && { ...cluster.catalog, hasPoolerAccess: false };
    const input = { ...this.#input, observation: { ...observation, cluster: cluster && { ...cluster, catalog } } };
    const stages = makePlan(input).stages.map((stage) => ({
      ...stage,
      steps: stage.steps.filter(({ kind }) => kind !== 'rollingRestart'),
    }));
    return [
      first,
      ...stages,
      parallel(
        'Wait for the clones',
        this.#newNodes.flatMap((node) => on(node, { kind: 'waitMember' })),
      ),
    ];
  }

  #restarts(): readonly Step[] {
    const { origin, sources } = this.#adoption;
    const method = this.#restart;
    const replicas = sources.slice(1).flatMap((node) => this.#restartInPlace(node));
    if (method.kind === 'none' || method.kind === 'first') return replicas;
    if (method.kind !== 'switchover' || origin.server.isStandby) return [...replicas, ...this.#restartInPlace(origin)];
    const { candidate } = method;
    const reasons = restartReasons(origin, this.#blueprint.spec);
    return [
      ...replicas,
      ...on(origin, { kind: 'waitSlots', candidate }, { kind: 'switchAndReturn', candidate, reasons }),
    ];
  }

  #restartInPlace(node: SourceNode): readonly Step[] {
    const reasons = restartReasons(node, this.#blueprint.spec);
    if (reasons.length === 0) return [];
    return on(node, { kind: 'restartInPlace', reasons, isPrimary: !node.server.isStandby }, { kind: 'waitMember' });
  }

  /** On a node that had the data, a file in the way is renamed. Elsewhere it is refused as usual. */
  #write(host: ObservedHost): readonly Step[] {
    if (this.#models.has(host.name)) return [];
    const { files } = hostSetup(host, this.#blueprint);
    const { facts } = host;
    const isInTheWay = (path: string): boolean =>
      this.#source(host) !== undefined && this.#source(host)?.facts.manifest === undefined && facts.files.has(path);
    const paths = files.map(({ path }) => path).filter(isInTheWay);
    const model = new HostModel(host, {
      ...facts,
      files: new Map([...facts.files].filter(([path]) => !paths.includes(path))),
    });
    this.#models.set(host.name, model);
    return [...(paths.length === 0 ? [] : on(host, { kind: 'keepFiles', paths })), ...model.write(files)];
  }

  #start(host: ObservedHost, units: readonly Unit[]): readonly Step[] {
    return unitsOf(host, this.#blueprint)
      .filter((unit) => units.includes(unit))
      .flatMap((unit) => this.#models.get(host.name)?.start(unit) ?? []);
  }

  #source({ name }: ObservedHost): SourceNode | undefined {
    return this.#adoption.sources.find((node) => node.name === name);
  }

  #slots(): SourceNode['server']['slots'] {
    const names = hostsWith('database', this.#blueprint.hosts).map(({ name }) => name);
    return consumerSlots(this.#adoption.origin.server, names);
  }

  /** A cluster with an agent already has its configuration. PostgreSQL copies failover slots by itself. */
  #firstConfig(): JsonRecord | undefined {
    if (this.#adoption.record.agent !== undefined) return undefined;
    const slots = this.#slots()
      .filter(({ isFailover }) => !isFailover)
      .map(
        ({ name, plugin, database }) =>
          [name, plugin === null ? { type: 'physical' } : { type: 'logical', database, plugin }] as const,
      );
    const later = this.#blueprint.spec.postgres.synchronousMode === undefined ? DURABILITY : [REQUIRE_STANDBY];
    const config = withoutPaths(initialConfig(this.#blueprint), later);
    return { ...config, ...(slots.length > 0 && { slots: Object.fromEntries(slots) }) };
  }

  /** It comes after the clones, so that no commit waits for one, and after the restart, which could not use a switchover otherwise. */
  #becomeSynchronous(current: JsonRecord | undefined): readonly Step[] {
    const first = this.#firstConfig();
    if (first === undefined) return [];
    const before = current ?? first;
    const wanted = initialConfig(this.#blueprint);
    const missing = DURABILITY.filter((path) => valueAt(before, path) === undefined);
    const patch = missing.reduce<JsonRecord>((map, path) => withValue(map, path, valueAt(wanted, path)), {});
    if (missing.length === 0) return [];
    const bridge = bridgeToFirstStandby(before, patch, this.#input.observation.cluster?.members ?? []);
    return on(this.#adoption.origin, ...bridge, { kind: 'editConfig', before, patch });
  }

  /** A running server may have lost a library or a directory since its start, and would not survive the restart. */
  #needs(node: ObservedHost): Needs {
    const { origin, settings } = this.#adoption;
    const { server } = origin;
    const { parameters } = this.#blueprint.spec.postgres;
    const isNew = this.#source(node) === undefined;
    const valuesOf = (...names: readonly string[]): readonly string[] =>
      names.flatMap(
        (name) => textAt(settings.member, `postgresql.parameters.${name}`) ?? textAt(parameters, name) ?? [],
      );
    const absolute = (paths: readonly string[]): readonly string[] =>
      [...new Set(paths)].filter(
        (path) => path.startsWith('/') && !path.startsWith(`${server.dataDir}/`) && path !== SOCKET_DIR,
      );
    const libraries = [
      ...(isNew ? server.slots.flatMap(({ plugin }) => plugin ?? []) : []),
      ...valuesOf('shared_preload_libraries', 'session_preload_libraries', 'archive_library').flatMap(listItems),
    ];
    const archiver = (hasOwnArchiving(parameters) ? valuesOf('archive_command') : []).map((command) =>
      command.replace(/[\s;&|<>][^]*/, ''),
    );
    return {
      icu: origin.icu,
      files: absolute([
        ...libraries.map((name) => libraryPath(name, server.version)),
        ...valuesOf('ssl_ca_file', 'ssl_crl_file', 'ssl_crl_dir', 'ssl_dh_params_file'),
        ...(isNew
          ? [...server.files, ...archiver, ...valuesOf('krb_server_keyfile').map((path) => path.replace(/^FILE:/, ''))]
          : []),
      ]),
      directories: absolute([
        ...valuesOf('unix_socket_directories').flatMap(listItems),
        ...(booleanFromWord(parameters['logging_collector']) === true ? valuesOf('log_directory') : []),
        ...server.tablespaces,
      ]),
      // A node that setup has configured may have begun its clone.
      emptyDirectories: isNew && node.facts.manifest === undefined ? absolute(server.tablespaces) : [],
    };
  }

  *#modeNotes(): Generator<string> {
    const wanted = initialConfig(this.#blueprint);
    if (this.#adoption.record.agent !== undefined || wanted['synchronous_mode'] === false) return;
    yield 'The cluster becomes synchronous once a standby streams. Each commit then also waits for a standby, so that a failover cannot lose it. To stay asynchronous, set postgresql.synchronous_mode to off.';
    yield* standbyNotes(this.#blueprint.spec, wanted, undefined);
    if (valueAt(wanted, REQUIRE_STANDBY) === true)
      yield 'After the adoption, commits wait while no standby is available. To go on alone instead, set postgresql.require_standby to false.';
  }

  *#restartNotes(): Generator<string> {
    const { name } = this.#adoption.origin;
    const method = this.#restart;
    if (method.kind === 'switchover')
      yield `Clients that connect directly to ${name} cannot write until the second switchover has ended. For one restart instead, set adopt.restart to in-place.`;
    else if (method.kind !== 'none') yield `${name} restarts in place, because ${method.why}.`;
  }
}
