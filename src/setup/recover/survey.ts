// Finds the survivors and what they hold. It relies on the hosts' own files, so it needs neither the secrets nor an exact cluster file.
import { tagsFrom } from '../../api/peers/peer-status.ts';
import { failed, type Result, succeeded } from '../../core/basics/result.ts';
import type { Survivor } from '../../core/explain/survivors.ts';
import { textField } from '../../core/layout/fields.ts';
import { type Keys, keysFor } from '../../core/layout/keys.ts';
import type { ClusterView } from '../../core/model/cluster.ts';
import { RECOVER_ERRORS } from '../../errors/features/recover.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import { Refusal } from '../../system/refusal.ts';
import { lastLines } from '../../system/run-program.ts';
import { type Host, hostLabel, hostsWith, isSameHost, PORTS } from '../cluster-file/cluster-spec.ts';
import { etcdctl } from '../observe/etcd-members.ts';
import { isRunning, memberConfig, type ObservedHost, ownData } from '../observe/facts.ts';
import { type Observer, readFacts } from '../observe/observe.ts';
import { callHost } from '../remote/call-host.ts';
import { script } from '../remote/script.ts';
import { binDir, PATHS, UNITS } from '../render/layout.ts';
import { type FixedSettings, mergeHosts } from '../render/manifest.ts';
import { ETCD_COPY_MS, parseCopy, readCopyScript } from './etcd-copy.ts';
import { namesOf } from './fence.ts';
import { recordOn, type RecoveryRecord } from '../observe/recovery-record.ts';
import { INSPECT_DATA, type NodeData } from './on-node.ts';

const LOGIN_MS = 5_000;
const CHECK_MS = 60_000;

export interface Hosts {
  readonly survivors: readonly ObservedHost[];
  /** Includes those of an earlier recovery. */
  readonly lost: readonly Host[];
  readonly record: RecoveryRecord | undefined;
  readonly fixed: FixedSettings;
  readonly keys: Keys;
}

export interface EtcdCopy {
  readonly host: ObservedHost;
  /** Undefined if the data is missing or damaged. */
  readonly view: ClusterView | undefined;
}

/** Fails if the machine is not this host of the cluster, or cannot be reached. */
async function readHost(host: Host, observer: Observer): Promise<Result<ObservedHost>> {
  const seen = await readFacts(host, observer);
  if ('code' in seen) return failed(`setup cannot use it (${seen.message})`);
  const { manifest } = seen.facts;
  const own = manifest?.hosts.find((each) => isSameHost(each, host) && each.name === manifest.host);
  if (own === undefined || manifest?.cluster !== observer.spec.name)
    return failed(`it is not set up as that host of ${observer.spec.name}`);
  return succeeded({ ...seen, roles: own.roles });
}

/** Throws Refusal unless every host that the survivors know of either answers or is named as lost. */
export async function findHosts(lostNames: readonly string[], observer: Observer): Promise<Hosts> {
  const { spec } = observer;
  const listed = spec.hosts.filter(({ name }) => !lostNames.includes(name));
  const answers = await Promise.all(listed.map((host) => readHost(host, observer)));
  const seen = answers.flatMap((answer) => (answer.kind === 'succeeded' ? [answer.value] : []));
  const record = recordOn(seen);
  const fenced = record?.lost ?? [];
  const recorded = mergeHosts([...seen.flatMap(({ facts }) => facts.manifest?.hosts ?? []), ...fenced]);
  const known = recorded.length === 0 ? spec.hosts : recorded;
  const name = lostNames.find((each) => !known.some((host) => host.name === each));
  if (name !== undefined)
    throw new Refusal(RECOVER_ERRORS.unknownHost({ name, what: `a host of ${spec.name}`, names: namesOf(known) }));
  const lost = known.filter((host) => lostNames.includes(host.name) || fenced.some((each) => isSameHost(each, host)));
  const survivor = async (host: Host): Promise<ObservedHost> => {
    const answer = answers[listed.findIndex((each) => isSameHost(each, host))] ?? (await readHost(host, observer));
    if (answer.kind === 'succeeded') return answer.value;
    throw new Refusal(RECOVER_ERRORS.survivorUnusable({ host: hostLabel(host), reason: answer.why }));
  };
  const survivors = await Promise.all(known.filter((host) => !lost.includes(host)).map(survivor));
  return { survivors, lost, record, ...settingsOf(survivors, spec.name) };
}

function settingsOf(survivors: readonly ObservedHost[], cluster: string): Pick<Hosts, 'fixed' | 'keys'> {
  const [node] = hostsWith('database', survivors);
  const fixed = node?.facts.manifest?.fixed;
  if (node === undefined || fixed === undefined) throw new Refusal(RECOVER_ERRORS.noData());
  if (fixed['etcd.existing']) throw new Refusal(RECOVER_ERRORS.foreignEtcd());
  return { fixed, keys: keysFor(textField(memberConfig(node.facts) ?? {}, 'namespace') ?? '/service/', cluster) };
}

async function outputOf(host: Host, command: string, timeoutMs: number, { shellFor }: Observer): Promise<string> {
  const result = await shellFor(host).run(command, timeoutMs);
  if (result.kind === 'exited' && result.code === 0) return result.stdout;
  const detail = lastLines(result.kind === 'exited' ? result.stderr : result.why, 3);
  throw new KornakError(RECOVER_ERRORS.cannotInspect({ host: hostLabel(host), detail }));
}

/** A survivor whose etcd has a quorum and all these keys. */
export async function hostWithKeys(
  { survivors }: Hosts,
  keys: readonly string[],
  observer: Observer,
): Promise<Host | undefined> {
  const running = survivors.filter(({ facts }) => isRunning(facts, UNITS.etcd));
  const ask = (host: Host): Promise<string> => {
    const tests = keys.map((key) => `[ -n "$(${etcdctl([host.address], 'get', '--keys-only', key)})" ]`);
    return outputOf(host, `if ${tests.join(' && ')}; then echo yes; fi`, CHECK_MS, observer);
  };
  const answers = await Promise.all(running.map(ask));
  return running.find((_, index) => answers[index] !== '');
}

/** Throws Refusal if this machine or a survivor gets an answer, even a refusal, unless it comes from a newly installed system. */
export async function checkSilence({ survivors, lost, fixed }: Hosts, observer: Observer): Promise<void> {
  const ports = [observer.spec.ssh.port ?? 22, PORTS.etcdClient, PORTS.api, fixed['postgresql.port']];
  const check = async (host: Host): Promise<void> => {
    const connect = script('observe/probe.sh', ports.map((port) => `${host.address}/${port}`).join(' '));
    const [login, ...answers] = await Promise.all([
      observer.shellFor(host).run(`[ ! -e ${PATHS.manifest} ]`, LOGIN_MS),
      ...survivors.map((survivor) => outputOf(survivor, connect, CHECK_MS, observer)),
    ]);
    if (login.kind === 'exited' && login.code === 0) return;
    const witness = survivors.find((_, index) => answers[index]?.includes(`${host.address}/`));
    if (login.kind === 'disconnected' && witness === undefined) return;
    const how = witness === undefined ? 'over SSH' : `connections from ${witness.name}`;
    throw new Refusal(RECOVER_ERRORS.lostHostAnswers({ host: hostLabel(host), how }));
  };
  await Promise.all(lost.map(check));
}

export function readEtcdCopies({ survivors, keys }: Hosts, observer: Observer): Promise<readonly EtcdCopy[]> {
  const read = async (host: ObservedHost): Promise<EtcdCopy> => ({
    host,
    view: parseCopy(await outputOf(host, readCopyScript(keys), ETCD_COPY_MS, observer), keys),
  });
  return Promise.all(hostsWith('etcd', survivors).map(read));
}

/** Leaves out the nodes that have no database. */
export async function readNodes(
  { survivors, fixed }: Hosts,
  { shellFor }: Observer,
  progress: (text: string) => void,
): Promise<readonly (Survivor & NodeData)[]> {
  const read = async (host: ObservedHost) => {
    const { path: dataDir, version: majorVersion = fixed['postgresql.version'] } = ownData(host.facts) ?? {};
    if (dataDir === undefined) return undefined;
    const request = { dataDir, majorVersion, binDir: binDir(majorVersion) };
    const onProgress = (text: string): void => progress(`reading the WAL of ${host.name} (${text})`);
    const data = await callHost({ host, shellFor }, INSPECT_DATA, request, { onProgress });
    const file = memberConfig(host.facts) ?? {};
    return data && { ...data, name: host.name, tags: tagsFrom(file), site: textField(file, 'site') };
  };
  return (await Promise.all(hostsWith('database', survivors).map(read))).filter((node) => node !== undefined);
}
