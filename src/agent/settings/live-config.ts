import { resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { type ConfigDocument, valueAt } from '../../config/sources/config-document.ts';
import type { InEffect } from '../../config/effective-values.ts';
import type { LocalConfig } from '../../config/local-config.ts';
import { serverLayer, withServerLayer } from '../../config/sources/server-layer.ts';
import { READ_AT_START } from '../../config/settings/catalog.ts';
import { postgresqlOf, withShared } from '../../config/sources/with-shared.ts';
import { differs } from '../../core/basics/changed.ts';
import { mergePatch } from '../../core/settings/merge-patch.ts';
import { isRecord } from '../../core/basics/json-record.ts';
import type { SettingMap } from '../../core/settings/read-settings.ts';
import { type ConfigMove, movedPath } from '../../system/upgrade-file.ts';

/** The settings that say where the cluster's keys are. */
const ETCD_PLACE = /^(namespace|etcd3?(\.(hosts?|port|url|proxy|srv|srv_suffix))?)$/;
const ETCD_MOVE =
  'to move to another etcd cluster or namespace, do not restart the agents one at a time: pause the cluster, stop all agents, and start the primary\'s first; see "Moving to another etcd" in the manual';

/** The PostgreSQL settings from the local and from the dynamic configuration. */
export type Layers = Readonly<Record<'local' | 'shared', SettingMap>>;

export interface Sources {
  /** The local files and the environment, already validated. */
  readonly document: ConfigDocument;
  /** The dynamic configuration. */
  readonly shared: SettingMap;
  /** The tested PostgreSQL settings, which replace those in `document` and `shared`. */
  readonly layers: Layers;
  readonly configMove?: ConfigMove;
}

export interface Outcome extends InEffect {
  readonly sharedParameters: SettingMap;
  /** Configured settings that are not in effect, with the reason. */
  readonly warnings: readonly string[];
}

/** The configuration in effect. It is replaced atomically, and holders read it each time they use it. */
export class LiveConfig {
  /** Set by `updateFingerprint`, because it is too slow to compute with the outcome. */
  loginFingerprint: string | undefined;
  /** The sources at startup, for settings that are read only once. */
  readonly #first: Sources;
  readonly #isRoot: boolean;
  #sources: Sources;
  #outcome: Outcome;
  /** A reload checks a document and then takes it. Decoding it only once halves the time that it blocks the event loop. */
  #last: { readonly sources: Sources; readonly outcome: Outcome } | undefined;

  constructor(document: ConfigDocument, shared: SettingMap, isRoot = process.getuid?.() === 0) {
    this.#isRoot = isRoot;
    this.#first = { document, shared, layers: layersOf({ document, shared }) };
    this.#sources = this.#first;
    this.#outcome = this.outcomeOf({});
  }

  get now(): LocalConfig {
    return this.#outcome.config;
  }

  get outcome(): Outcome {
    return this.#outcome;
  }

  get sources(): Sources {
    return this.#sources;
  }

  /** Throws if the result is invalid, and then nothing has changed. */
  take(change: Partial<Sources>): void {
    this.#outcome = this.outcomeOf(change);
    this.#sources = { ...this.#sources, ...change };
  }

  moveConfig(configMove: ConfigMove): void {
    if (this.#sources.configMove?.from !== configMove.from) this.take({ configMove });
  }

  /** The configuration that would be in effect after the change. */
  outcomeOf(change: Partial<Sources>): Outcome {
    const sources = { ...this.#sources, ...change };
    if (this.#last === undefined || differs(this.#last.sources, sources))
      this.#last = { sources, outcome: this.#decode(sources) };
    return this.#last.outcome;
  }

  #decode({ document: written, shared: stored, layers: tested, configMove }: Sources): Outcome {
    const own = asAtStart(written.map, this.#first.document.map, READ_AT_START);
    const common = asAtStart(
      stored,
      this.#first.shared,
      READ_AT_START.filter((key) => key.startsWith('postgresql.')),
    );
    const { map, layers } = afterMove(own.map, tested, configMove);
    const document = { ...written, map: withLayer(map, layers.local) };
    const shared = withLayer(common.map, layers.shared);
    const { config, taken, warnings } = withShared(document, postgresqlOf(shared), this.#isRoot);
    if (config === undefined) throw new Error('it conflicts with settings that only a restart of the agent can change');
    const late = [...own.changed, ...common.changed].join(', ');
    const { parameters } = layers.shared;
    return {
      document,
      shared,
      taken,
      config,
      sharedParameters: isRecord(parameters) ? parameters : {},
      warnings: [
        ...warnings.map((text) => `/config: ${text}`),
        ...(late === '' ? [] : [`these changes require a restart of the agent: ${late}`]),
        ...(own.changed.some((key) => ETCD_PLACE.test(key)) ? [ETCD_MOVE] : []),
      ],
    };
  }
}

/** The layers as configured, before testing. */
export function layersOf({ document, shared }: Omit<Sources, 'layers'>): Layers {
  return { local: serverLayer(postgresqlOf(document.map)), shared: serverLayer(postgresqlOf(shared)) };
}

/** The settings that name configuration files follow the directory. */
function afterMove(map: SettingMap, layers: Layers, move: ConfigMove | undefined): { map: SettingMap; layers: Layers } {
  const dir = postgresqlOf(map)['config_dir'];
  if (typeof dir !== 'string' || move?.from !== resolve(dir)) return { map, layers };
  const moved = (layer: SettingMap): SettingMap =>
    Object.fromEntries(
      Object.entries(layer).map(([key, value]) => {
        const isPath = typeof value === 'string' && /^(custom_conf|hba_file|ident_file|hosts_file)$/i.test(key);
        return [key, isPath ? movedPath(move, value) : isRecord(value) ? moved(value) : value];
      }),
    );
  return {
    map: { ...map, postgresql: { ...postgresqlOf(map), config_dir: move.to } },
    layers: { local: moved(layers.local), shared: moved(layers.shared) },
  };
}

function withLayer(map: SettingMap, layer: SettingMap): SettingMap {
  return { ...map, postgresql: withServerLayer(postgresqlOf(map), layer) };
}

function asAtStart(
  map: SettingMap,
  first: SettingMap,
  keys: readonly string[],
): { map: SettingMap; changed: readonly string[] } {
  const at = (within: SettingMap, key: string): unknown =>
    valueAt({ map: within, places: new Map() }, key.split('.')) ?? null;
  const put = (within: SettingMap, key: string, value: unknown): SettingMap => {
    const [top = '', inner] = key.split('.');
    return mergePatch(within, { [top]: inner === undefined ? value : { [inner]: value } }).value;
  };
  const changed = keys.filter((key) => !isDeepStrictEqual(at(map, key), at(first, key)));
  return { map: changed.reduce((all, key) => put(put(all, key, null), key, at(first, key)), map), changed };
}
