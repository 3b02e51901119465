// The plan that turns new machines into the restored cluster. The members' files have no bootstrap section, so no database exists,
// and no port leads to one, until the restored one starts. Pure.
import { oneCopyNote } from '../../core/explain/without-standby.ts';
import { isNeverLeader } from '../../core/model/tags.ts';
import { sizeText } from '../../core/model/units.ts';
import { decodeDynamicConfig } from '../../core/settings/dynamic-config.ts';
import { utcText } from '../../features/restore/request.ts';
import { type ClusterSpec, type Host, hostsWith, isSameHost } from '../cluster-file/cluster-spec.ts';
import { isRunning, type ObservedHost } from '../observe/facts.ts';
import { HostModel } from '../plan/host-model.ts';
import { installActions } from '../plan/install-steps.ts';
import type { PlanInput } from '../plan/make-plan.ts';
import { accountActions } from '../plan/postgres-account.ts';
import type { Action, Plan, Stage, Step } from '../plan/step.ts';
import { finalBlueprint, hostSetup, unitsOf } from '../render/host-setup.ts';
import { type Unit, UNITS } from '../render/layout.ts';
import type { Source } from './on-node.ts';
import { configFor } from './settings.ts';

const BEFORE_AGENTS: ReadonlySet<Unit> = new Set([UNITS.firewall, UNITS.etcd]);

export function restoringNode<Node extends Host>(hosts: readonly Node[]): Node {
  return hosts
    .filter(({ roles }) => roles.includes('database'))
    .reduce((chosen, next) => (isNeverLeader(chosen.tags) ? next : chosen));
}

export function hasAgent({ facts }: Pick<ObservedHost, 'facts'>): boolean {
  return isRunning(facts, UNITS.agent) || facts.services.get(UNITS.agent)?.isEnabled === true;
}

/** `source` is undefined once a node has the data. An ordinary plan follows this one. */
export function planRebuild({ observation, base, packageFile }: PlanInput, source: Source | undefined): Plan {
  const { hosts } = observation;
  const { spec, hardware } = base;
  const blueprint = finalBlueprint(base);
  const models = hosts.map((host) => new HostModel(host, host.facts));
  const onNode = (action: Action): readonly Step[] =>
    models.filter(({ host }) => isSameHost(host, restoringNode(hosts))).map((model) => model.step(action));
  const install = (model: HostModel): readonly Step[] => {
    const host = { ...model.host, facts: model.facts };
    return [...accountActions(host, observation), ...installActions(host, base, packageFile)]
      .filter(({ kind }) => kind !== 'repositoryDirectory' || spec.rebuild?.isRehearsal === false)
      .map((action) => model.step(action));
  };
  const start = (isEarly: boolean): readonly Step[] =>
    models.flatMap((model) =>
      unitsOf(model.host, blueprint)
        .filter((unit) => BEFORE_AGENTS.has(unit) === isEarly)
        .flatMap((unit) => [...model.start(unit), ...model.refresh(unit, false)]),
    );
  const wait = (role: 'etcd' | 'database', action: Action): readonly Step[] =>
    hostsWith(role, spec.hosts).map((host) => ({ ...action, host }));
  const { config, notes = [] } = source ? configFor(source, base) : {};
  const stages = Object.entries({
    'Install packages': models.flatMap(install),
    'Write the configuration': models.flatMap((model) => [
      ...(spec.proxy.virtualIp === undefined ? model.stop(UNITS.keepalived) : []),
      ...model.write(hostSetup(model.host, blueprint).files),
    ]),
    'Start etcd': [...start(true), ...wait('etcd', { kind: 'waitEtcd' })],
    'Prepare etcd': config ? onNode({ kind: 'writeConfig', config, mustBeNew: !hosts.some(hasAgent) }) : [],
    'Start the services, without a database': start(false),
    'Restore the data': onNode({ kind: 'restoreBackup' }),
    'Wait for the nodes': wait('database', { kind: 'waitMember' }),
    'Restore the settings': spec.rebuild?.hasSavedSettings ? [] : onNode({ kind: 'configFromBackup', hardware }),
  })
    .filter(([, steps]) => steps.length > 0)
    .map(([title, steps]): Stage => ({ title, steps, isParallel: steps.length > 1 }));
  const alone = config && oneCopyNote(decodeDynamicConfig(config).config);
  return { stages, isComplete: false, notes: [...(source?.notes ?? []), ...notes, ...(alone ? [alone] : [])] };
}

export function rebuildSummary({ name, hosts, rebuild }: ClusterSpec, source: Source | undefined): readonly string[] {
  const target = rebuild?.time === undefined ? 'the end of the archive' : utcText(rebuild.time.utc);
  const use =
    rebuild?.repoTime === undefined
      ? 'writes to it, and expires its backups'
      : 'writes to a new subdirectory of the bucket';
  const what = `${name} on ${hosts.map((host) => host.name).join(', ')}, up to ${target}`;
  return [
    ...(source === undefined
      ? [`Finishes the restore of ${what}.`]
      : [
          `Restores ${what}.`,
          `Uses backup ${source.backup.label} (${sizeText(source.backup.bytes)}) from ${source.repositories.map(({ location }) => location).join(' or ')}.`,
          `The newest WAL was archived at ${utcText(source.lastWalAt)}. Later commits are not restored.`,
        ]),
    'Then creates any databases and users of the file that the backup lacks.',
    rebuild?.isRehearsal === false
      ? `TAKES OVER THE ARCHIVE: this cluster ${use}. The original must never run again.`
      : 'REHEARSAL: it only reads the repository, and can never replace the original. For that, add --take-over-archive.',
  ];
}
