import { isDeepStrictEqual } from 'node:util';
import { type ConfigDocument, valueAt } from '../../config/sources/config-document.ts';
import type { InEffect } from '../../config/effective-values.ts';
import type { LocalConfig } from '../../config/local-config.ts';
import { serverLayer, withServerLayer } from '../../config/sources/server-layer.ts';
import { READ_AT_START } from '../../config/settings/catalog.ts';
import { postgresqlOf, withShared } from '../../config/sources/with-shared.ts';
import { differs } from '../../core/model/changed.ts';
import { mergePatch } from '../../core/settings/merge-patch.ts';
import { isRecord } from '../../core/model/json-record.ts';
import type { SettingMap } from '../../core/settings/read-settings.ts';

/** What the own file, and what the store, says for the server. */
export type Layers = Readonly<Record<'local' | 'shared', SettingMap>>;

export interface Sources {
  /** The own files and the environment; it was decoded without an error. */
  readonly document: ConfigDocument;
  /** The dynamic configuration. */
  readonly shared: SettingMap;
  /** What has been tried, in place of what those two say for the server. */
  readonly layers: Layers;
}

export interface Outcome extends InEffect {
  readonly sharedParameters: SettingMap;
  /** What is written and not in force, and why. */
  readonly warnings: readonly string[];
}

/** The configuration in force: replaced as a whole, read at the moment of use by whoever holds it. */
export class LiveConfig {
  /** For what is read once. */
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

  /** Throws where it is of no use, and then nothing has changed. */
  take(change: Partial<Sources>): void {
    this.#outcome = this.outcomeOf(change);
    this.#sources = { ...this.#sources, ...change };
  }

  /** What would be in force after that change. */
  outcomeOf(change: Partial<Sources>): Outcome {
    const sources = { ...this.#sources, ...change };
    if (this.#last === undefined || differs(this.#last.sources, sources))
      this.#last = { sources, outcome: this.#decode(sources) };
    return this.#last.outcome;
  }

  #decode({ document: written, shared: stored, layers }: Sources): Outcome {
    const own = asAtStart(written.map, this.#first.document.map, READ_AT_START);
    const common = asAtStart(
      stored,
      this.#first.shared,
      READ_AT_START.filter((key) => key.startsWith('postgresql.')),
    );
    const document = { ...written, map: withLayer(own.map, layers.local) };
    const shared = withLayer(common.map, layers.shared);
    const { config, taken, warnings } = withShared(document, postgresqlOf(shared), this.#isRoot);
    if (config === undefined) throw new Error('it does not fit what only a restart of the agent changes');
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
        ...(late === '' ? [] : [`not in force before a restart of the agent: ${late}`]),
      ],
    };
  }
}

/** As they are written. */
export function layersOf({ document, shared }: Omit<Sources, 'layers'>): Layers {
  return { local: serverLayer(postgresqlOf(document.map)), shared: serverLayer(postgresqlOf(shared)) };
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
