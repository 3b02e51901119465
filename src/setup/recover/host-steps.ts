// What a recovery does to one host's services and files.
import { ENDPOINTS_FILE, parseEndpoints } from '../../client/connect/endpoints.ts';
import { hostPortText } from '../../config/values/address.ts';
import { yamlLines } from '../../config/yaml/yaml-text.ts';
import { readYaml } from '../../config/yaml/yaml-file.ts';
import { mergePatch } from '../../core/settings/merge-patch.ts';
import { serverName } from '../../features/routing/haproxy/config.ts';
import { shellCommand, shellQuote } from '../../system/shell-quote.ts';
import { STOP_MS } from '../apply/cluster-actions.ts';
import { type Host, hostsWith, PORTS } from '../cluster-file/cluster-spec.ts';
import { type ObservedHost, ownData } from '../observe/facts.ts';
import type { FileChange, Step } from '../plan/step.ts';
import { binDir, PATHS, stateDirOf, type Unit, UNIT_DIR, UNITS } from '../render/layout.ts';
import { GENERATED, privateFile, publicFile } from '../render/managed-file.ts';
import { keptPath } from './etcd-copy.ts';
import { fenceStep } from './fence.ts';
import { recordOn } from '../observe/recovery-record.ts';
import type { Hosts } from './survey.ts';

/** The services that remember the old cluster, in the order in which they stop. PgBouncer knows only the local HAProxy. */
function statefulUnits({ roles }: Host): readonly Unit[] {
  return [
    ...(roles.includes('proxy') ? [UNITS.router, UNITS.haproxy] : []),
    ...(roles.includes('database') ? [UNITS.agent] : []),
    ...(roles.includes('etcd') ? [UNITS.etcd] : []),
  ];
}

/** PostgreSQL and the guard outlive an agent that has crashed, or that stops in maintenance mode. The archiver may wait for a lost machine. */
function leftoverScript({ facts }: ObservedHost): readonly string[] {
  const data = ownData(facts);
  if (data?.version === undefined) return [];
  const control = `runuser -u postgres -- ${binDir(data.version)}/pg_ctl -D ${shellQuote(data.path)}`;
  const lock = shellQuote(`${stateDirOf(data.path)}/guard.lock`);
  const isPostmaster = `[ "/proc/$(head -n 1 ${shellQuote(data.path)}/postmaster.pid 2>/dev/null)/cwd" -ef ${shellQuote(data.path)} ]`;
  return [
    `if ${isPostmaster}; then ${control} stop -m fast -t 10 || ${control} stop -m immediate || ! ${control} status; fi`,
    `if [ -e ${lock} ] && ! flock -w 1 ${lock} true; then
      runuser -u postgres -- sh -c 'kill -KILL "$(cat "$0")"' ${lock} || :; flock -w 10 ${lock} true
    fi`,
  ];
}

/** The services are disabled first, so that a reboot in the middle of a recovery starts none of them. */
export function stopStep(host: ObservedHost): Step {
  const units = statefulUnits(host);
  const script = [
    `${shellCommand('systemctl', 'disable', '--quiet', ...units)}; sync ${UNIT_DIR}/*.wants`,
    shellCommand('systemctl', 'stop', ...units),
    ...leftoverScript(host),
  ];
  const title = `stop ${units.join(', ')}${host.roles.includes('database') ? ', PostgreSQL and the guard' : ''}`;
  return { kind: 'runScript', host, title, script: script.join('\n'), timeoutMs: STOP_MS };
}

/** The manifest keeps the lost hosts, so that the next `apply` replaces them or cleans up after them. */
export function forgetSteps(host: ObservedHost, { survivors, lost }: Hosts): readonly Step[] {
  const hosts = hostsWith('etcd', survivors).map(({ address }) =>
    hostPortText({ host: address, port: PORTS.etcdClient }),
  );
  const withEtcdHosts = (text: string, path: string): string => {
    const { map } = readYaml(text, path);
    return map === undefined ? text : `# ${GENERATED}\n${yamlLines(mergePatch(map, { etcd3: { hosts } }).value)}\n`;
  };
  const isLostServer = (line: string): boolean =>
    lost.some(({ name }) => line.trim().startsWith(`server ${serverName(name)} `));
  const edits = [
    [PATHS.member, privateFile, withEtcdHosts],
    [PATHS.router, privateFile, withEtcdHosts],
    [PATHS.haproxy, publicFile, (text: string) => text.replaceAll(/.*\n/g, (line) => (isLostServer(line) ? '' : line))],
    [ENDPOINTS_FILE, publicFile, (text: string) => endpointsWithout(text, lost)],
  ] as const;
  const changes = edits.flatMap(([path, file, edit]): readonly FileChange[] => {
    const before = host.facts.files.get(path);
    if (before === undefined || lost.length === 0) return [];
    const content = edit(before.content, path);
    return content === before.content ? [] : [{ path, before, after: { ...file(path, content), shown: 'path' } }];
  });
  return changes.length === 0 ? [] : [{ kind: 'files', host, changes, pending: [] }];
}

function endpointsWithout(text: string, lost: readonly Host[]): string {
  const endpoints = parseEndpoints(text);
  if (endpoints === undefined) return text;
  const survives = ({ address }: Pick<Host, 'address'>): boolean => !lost.some((host) => host.address === address);
  const hosts = endpoints.proxy?.hosts.filter(survives) ?? [];
  const proxy = hosts.length === 0 ? undefined : { ...endpoints.proxy, hosts };
  return `${JSON.stringify({ ...endpoints, nodes: endpoints.nodes.filter(survives), proxy }, null, 2)}\n`;
}

export function startSteps(host: Host): readonly Step[] {
  const units = statefulUnits(host).filter((unit) => unit !== UNITS.etcd);
  return units.toReversed().map((unit) => ({ kind: 'start', host, unit }));
}

/**
 * A linked pg_wal or tablespace moves too, because a clone needs its place. The link changes first, so that the step can be repeated.
 * postgres controls the links, so root moves only directories that the service's account owns.
 */
function setAsideScript(dataDir: string, id: string): string {
  const [data, state] = [shellQuote(dataDir), shellQuote(stateDirOf(dataDir))];
  const links = `${data}/pg_wal ${data}/pg_tblspc/*`;
  return `has_files() { [ -n "$(ls -A "$1" 2>/dev/null)" ]; }
    check() {
      if has_files "$1" && { mountpoint -q "$1" || [ "$(stat -Lc %U "$1")" != $2 ]; }; then
        echo "$1 is a mount point, or does not belong to $2; move its contents elsewhere yourself" >&2; exit 1
      fi
    }
    keep() { check "$1" $3; if has_files "$1"; then mv -T "$1" "$2"; mkdir -m 700 "$1"; chown -h $3: "$1"; fi; }
    for dir in ${data} ${state} ${links}; do check "$dir" postgres; done
    [ ! -e ${data}/PG_VERSION ] || runuser -u postgres -- touch ${data}/standby.signal
    for link in ${links}; do
      [ -L "$link" ] || continue
      kept=$(readlink -m "$link")
      [[ $kept = ${keptPath('*', '*')} ]] || { kept=${keptPath('$kept', id)}; runuser -u postgres -- ln -sfT "$kept" "$link"; }
      [[ -e $kept || \${kept##${keptPath('*', '')}} = */* ]] || keep "\${kept%${keptPath('', '*')}}" "$kept" postgres
    done
    keep ${PATHS.etcdData} ${keptPath(PATHS.etcdData, id)} etcd
    for dir in ${state} ${data}; do dir=$(readlink -m "$dir"); keep "$dir" "${keptPath('$dir', id)}" postgres; done`;
}

/** Leaves a machine that has returned without data, so that `apply` treats it as a new one. */
export function setAsideSteps(host: ObservedHost, dataDir: string, id: string): readonly Step[] {
  const title = `move its data to ${keptPath(dataDir, id)} and ${keptPath(PATHS.etcdData, id)}`;
  const outdated = recordOn([host]);
  return [
    stopStep(host),
    { kind: 'runScript', host, title, script: setAsideScript(dataDir, id) },
    ...(outdated === undefined ? [] : [fenceStep(host, { ...outdated, isFinished: true, lost: [] })]),
  ];
}
