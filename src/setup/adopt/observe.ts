// How far an adoption has come. Its record holds only what cannot be observed once the old services have stopped.
import type { JsonRecord } from '../../core/basics/json-record.ts';
import { ADOPT_ERRORS } from '../../errors/features/adopt.ts';
import { Refusal } from '../../system/refusal.ts';
import type { AdoptSpec } from '../cluster-file/adopt-section.ts';
import { type ClusterSpec, hostLabel, PORTS } from '../cluster-file/cluster-spec.ts';
import { type Observation, type ObservedHost, ownSystemId } from '../observe/facts.ts';
import { linesOf } from '../observe/host-facts.ts';
import type { Observer } from '../observe/observe.ts';
import { ADOPTION_FILE, type AdoptionRecord, handedOverMark, icuCommand, type OldNode } from '../plan/adopt-steps.ts';
import { moveStockActions } from '../plan/install-steps.ts';
import { PATHS, UNITS } from '../render/layout.ts';
import type { FixedSettings } from '../render/manifest.ts';
import { storeOf } from './import.ts';
import {
  findPostmasters,
  inspectServer,
  type OldMember,
  readOldCluster,
  readSections,
  type Server,
} from './inspect.ts';

export interface SourceNode extends ObservedHost {
  readonly server: Server;
  readonly old: OldNode;
  /** Its configuration files have been converted for the new agent. */
  readonly isHandedOver: boolean;
  readonly icu: string;
}

export interface Adoption {
  readonly settings: AdoptSpec;
  readonly record: AdoptionRecord;
  readonly isResumed: boolean;
  /** The node that was the primary at the start. */
  readonly origin: SourceNode;
  /** The nodes that had the data at the start, `origin` first. */
  readonly sources: readonly SourceNode[];
  /** No old service has been stopped or replaced yet. */
  readonly isUntouched: boolean;
  /** As the old agents see the cluster, while they all run. */
  readonly oldCluster: { readonly members: readonly OldMember[]; readonly config: JsonRecord } | undefined;
  /** By the name of each node. */
  readonly locales: ReadonlyMap<string, readonly string[]>;
}

/** Undefined if there is nothing left to adopt. `password` is the superuser's. Throws Refusal if a server cannot be read. */
export async function observeAdoption(
  observation: Observation,
  { spec, shellFor }: Observer,
  fixed: FixedSettings,
  password: string,
): Promise<Adoption | undefined> {
  const { hosts, leaving } = observation;
  const stored = storedRecord(observation);
  const isInstalled = [...hosts, ...leaving].some(({ facts }) => ownSystemId(facts) !== undefined);
  if (stored === undefined && (spec.adopt === undefined || isInstalled)) return undefined;
  const settings = spec.adopt;
  if (settings === undefined) throw unfinished('the cluster file has no adopt section');
  if (hosts.length < spec.hosts.length) throw unfinished('--local cannot see the other hosts');
  const nodes = hosts.filter(({ roles }) => roles.includes('database'));
  const path = fixed['postgresql.data_dir'];
  const found = await Promise.all(
    holdersOf(nodes, spec, fixed, stored).map((host) => readSource(host, shellFor, path, password)),
  );
  const isUntouched =
    stored === undefined ||
    found.every(({ isHandedOver, server }) => !isHandedOver && server.agent?.kind === stored.agent);
  const { record, sources } = isUntouched ? asFound(found) : asRecorded(found, stored);
  const [origin] = sources;
  if (origin === undefined) throw new Refusal(ADOPT_ERRORS.otherSystem({ systemId: settings.systemId, path }));
  const agent = isUntouched ? origin.server.agent : undefined;
  const oldCluster = agent && (await readOldCluster({ host: origin, shellFor }, agent));
  const localesOf = async (host: ObservedHost) =>
    [host.name, linesOf((await readSections({ host, shellFor }, { all: 'locale -a' }))('all'))] as const;
  const locales = new Map(await Promise.all(nodes.map(localesOf)));
  return { settings, record, isResumed: stored !== undefined, origin, sources, isUntouched, oldCluster, locales };
}

function unfinished(reason: string): Refusal {
  return new Refusal(ADOPT_ERRORS.unfinished({ reason }));
}

function storedRecord({ hosts, leaving }: Observation): AdoptionRecord | undefined {
  const [file] = [...hosts, ...leaving].flatMap(({ facts }) => facts?.files.get(PATHS.adoption) ?? []);
  return ADOPTION_FILE.parse(file?.content, PATHS.adoption);
}

/** Clones have the system identifier too. So does the unused stock cluster on a machine that was made from the same image. */
function holdersOf(
  nodes: readonly ObservedHost[],
  spec: ClusterSpec,
  fixed: FixedSettings,
  stored: AdoptionRecord | undefined,
): readonly ObservedHost[] {
  const path = fixed['postgresql.data_dir'];
  const systemId = spec.adopt?.systemId;
  const holders = nodes.filter(({ facts }) =>
    facts.dataDirs.some((dir) => dir.path === path && dir.systemId === systemId),
  );
  const used = holders.filter((node) => moveStockActions(node, spec, fixed['postgresql.version']).length === 0);
  if (stored === undefined) return used.length > 0 ? used : holders.slice(0, 1);
  const names = stored.nodes.map(({ name }) => name);
  if (!holders.some(({ name }) => name === names[0]))
    throw unfinished(`${names[0]} is not a node with the system identifier ${systemId} in ${path}`);
  return holders.filter(
    (node) => names.includes(node.name) || (used.includes(node) && node.facts.manifest === undefined),
  );
}

async function readSource(
  host: ObservedHost,
  shellFor: Observer['shellFor'],
  path: string,
  password: string,
): Promise<SourceNode> {
  const place = { host, shellFor };
  const postmaster = (await findPostmasters(place)).find(({ dataDir }) => dataDir === path);
  if (postmaster === undefined) throw new Refusal(ADOPT_ERRORS.noServer({ place: `in ${path} on ${hostLabel(host)}` }));
  const server = await inspectServer(place, postmaster, password);
  const section = await readSections(place, {
    mark: `ls ${handedOverMark(server.systemId)}`,
    icu: icuCommand(server.version),
  });
  const { agent, debianCluster, running } = server;
  const units = [
    ...(agent === undefined ? [] : [agent.unit]),
    ...(server.isMainProcess ? [server.unit] : []),
    ...(debianCluster === '' ? [] : [`postgresql@${debianCluster.replace('/', '-')}.service`]),
  ];
  const old: OldNode = {
    name: host.name,
    agentUnit: agent?.unit,
    units: [...new Set(units)].filter((unit) => unit !== UNITS.agent),
    debianCluster,
    files: { config: running['config_file'] ?? '', hba: running['hba_file'] ?? '', ident: running['ident_file'] ?? '' },
  };
  // A node that was replaced during the adoption has neither the mark nor the record.
  const { manifest, files } = host.facts;
  const isHandedOver = manifest !== undefined && (section('mark') !== '' || !files.has(PATHS.adoption));
  return { ...host, server, old, isHandedOver, icu: section('icu') };
}

function asFound(found: readonly SourceNode[]): Pick<Adoption, 'record' | 'sources'> {
  const sources = found.toSorted((a, b) => Number(a.server.isStandby) - Number(b.server.isStandby));
  const agent = sources[0]?.server.agent;
  const changesStore = agent !== undefined && storeOf(agent) !== 'etcd3';
  return { sources, record: { version: 1, agent: agent?.kind, changesStore, nodes: sources.map(({ old }) => old) } };
}

function asRecorded(found: readonly SourceNode[], record: AdoptionRecord): Pick<Adoption, 'record' | 'sources'> {
  const stranger = found.find(({ name }) => !record.nodes.some((old) => old.name === name));
  if (stranger !== undefined) throw unfinished(`${stranger.name} has data, but was not a member at the start`);
  const sources = record.nodes.flatMap((old) =>
    found.filter(({ name }) => name === old.name).map((node) => ({ ...node, old })),
  );
  return { record, sources };
}

/** The hosts as the usual checks and steps must see them: the adopted server, its unit and its agent are not in the way. */
export function adoptedView(
  observation: Observation,
  { sources, record }: Adoption,
  fixed: FixedSettings,
): Observation {
  const hosts = observation.hosts.map((host): ObservedHost => {
    const old = sources.find(({ name }) => name === host.name)?.old;
    if (old === undefined) return host;
    const { facts } = host;
    const ports = [fixed['postgresql.port'], ...(record.agent === undefined ? [] : [PORTS.api])];
    const blank = { version: 1 as const, cluster: '', host: host.name, fixed, hosts: [], dynamicKeys: [], files: [] };
    return {
      ...host,
      facts: {
        ...facts,
        manifest: facts.manifest ?? blank,
        stock: facts.stock.filter(({ unit }) => !old.units.includes(unit)),
        listeners: facts.listeners.filter(({ port }) => !ports.includes(port)),
      },
    };
  });
  // Until then, the keys in etcd may be those of the old agents, or of another cluster.
  const isOurs = sources.every(({ isHandedOver }) => isHandedOver);
  const unknown = { members: [], config: undefined, catalog: undefined };
  const dataBytes = Math.max(...sources.map(({ server }) => server.dataBytes));
  return { ...observation, hosts, cluster: { ...((isOurs ? observation.cluster : undefined) ?? unknown), dataBytes } };
}
