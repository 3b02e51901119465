// Loads one setting at a time and reports whether it is accepted and whether it changes the decoded configuration.
import { load } from '../../../src/config/load.ts';
import { postgresqlOf, withShared } from '../../../src/config/sources/with-shared.ts';
import type { JsonRecord } from '../../../src/core/basics/json-record.ts';
import { decodeDynamicConfig } from '../../../src/core/settings/dynamic-config.ts';
import { mergePatch } from '../../../src/core/settings/merge-patch.ts';

export interface SettingSample {
  readonly key: string;
  readonly value: unknown;
  /** Other settings without which this one has no effect. */
  readonly with?: JsonRecord;
}

export type SettingOutcome = 'applied' | 'accepted' | 'accepted with a warning' | 'rejected';

const MEMBER_FILE = {
  scope: 'shop',
  name: 'pg1',
  restapi: { listen: '192.0.2.1:8008' },
  etcd3: { host: '192.0.2.9:2379' },
  postgresql: {
    listen: '192.0.2.1:5432',
    data_dir: '/srv/data',
    authentication: { superuser: { username: 'postgres' }, replication: { username: 'replicator' } },
  },
};

export async function observeLocalSetting(sample: SettingSample): Promise<SettingOutcome> {
  const [without, withIt] = documents(MEMBER_FILE, sample);
  const before = await loadFile(without);
  const after = await loadFile(withIt);
  if (after.config === undefined) return 'rejected';
  if (fingerprint(before.config) !== fingerprint(after.config)) return 'applied';
  return after.findings.length > before.findings.length ? 'accepted with a warning' : 'accepted';
}

export async function observeDynamicSetting(sample: SettingSample): Promise<SettingOutcome> {
  const { document } = await loadFile(MEMBER_FILE);
  // The core decodes most keys. The rest of `postgresql` is merged into the member's own configuration.
  const decode = (dynamic: JsonRecord) => {
    const { config, problems, rejected } = decodeDynamicConfig(dynamic);
    const merged = withShared(document, postgresqlOf(dynamic), false);
    return { rejected, config: [config, merged.config], warnings: problems.length + merged.warnings.length };
  };
  const [without, withIt] = documents({}, sample);
  const before = decode(without);
  const after = decode(withIt);
  if (after.rejected) return 'rejected';
  if (fingerprint(before.config) !== fingerprint(after.config)) return 'applied';
  return after.warnings > before.warnings ? 'accepted with a warning' : 'accepted';
}

/** The document `{a: {b: value}}` for the key `a.b`. */
export function documentWith(key: string, value: unknown): JsonRecord {
  const [first = '', ...rest] = key.split('.');
  return { [first]: rest.length === 0 ? value : documentWith(rest.join('.'), value) };
}

function documents(base: JsonRecord, sample: SettingSample): readonly [JsonRecord, JsonRecord] {
  const without = mergePatch(base, sample.with ?? {}).value;
  return [without, mergePatch(without, documentWith(sample.key, sample.value)).value];
}

/** Most samples are compared with the same document. */
const loaded = new Map<string, ReturnType<typeof load>>();

function loadFile(document: JsonRecord): ReturnType<typeof load> {
  const text = JSON.stringify(document);
  const result = loaded.get(text) ?? load([], { PATRONI_CONFIGURATION: text });
  loaded.set(text, result);
  return result;
}

/** Leaves out `raw`, which repeats the input whether it was understood or not. */
function fingerprint(config: unknown): string {
  return JSON.stringify(config, (key, value: unknown) => {
    if (key === 'raw') return undefined;
    if (value instanceof Map || value instanceof Set) return [...value] as unknown[];
    return typeof value === 'bigint' ? String(value) : value;
  });
}
