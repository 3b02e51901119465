import { failed, type Result, succeeded } from '../basics/result.ts';
import { isSlotName } from '../basics/slot-name.ts';
import { isRecord } from '../basics/json-record.ts';
import type { Settings, ValuesOf } from './declaration.ts';
import { duration, flag } from './dynamic-kinds.ts';
import { note, type SettingMap, type SettingReader, valueOf } from './read-settings.ts';
import { mergePatch } from './merge-patch.ts';

/** A slot that is kept even if it is unused. */
export type PermanentSlot =
  | { readonly kind: 'physical'; readonly clusterType: 'primary' | 'standby' | undefined }
  | { readonly kind: 'logical'; readonly database: string; readonly plugin: string };

/** Selects the slots to ignore. An undefined field matches anything. */
export interface SlotMatcher {
  readonly name: string | undefined;
  readonly type: string | undefined;
  readonly database: string | undefined;
  readonly plugin: string | undefined;
}

type PermanentSlots = Readonly<Record<string, PermanentSlot>>;

/** Older names of `slots`. They take precedence, in this order, unless they are empty. */
const SLOTS_ALIASES = ['permanent_replication_slots', 'permanent_slots'];

export const SLOT_SETTINGS = {
  memberSlotsTtlMs: duration({
    key: 'member_slots_ttl',
    default: 1800,
    min: 0,
    description: 'How long the replication slot of an absent member is kept. 0 drops it immediately.',
  }),
  permanentSlots: {
    key: 'slots',
    aliases: SLOTS_ALIASES,
    types: ['map'],
    description: 'Permanent replication slots by name. Each may have type, database, plugin and cluster_type.',
    read: readPermanentSlots,
  },
  ignoreSlots: {
    key: 'ignore_slots',
    types: ['list'],
    description: 'Replication slots that are never dropped, matched by name, type, database and plugin.',
    read: readIgnoreSlots,
  },
  managesStandbySlots: flag({
    key: 'manage_synchronized_standby_slots',
    default: false,
    description:
      'From PostgreSQL 17, set synchronized_standby_slots to the slots of the synchronous standbys, in place of any other value. It needs synchronous_mode and postgresql.use_slots.',
  }),
  carryLogicalSlots: flag({
    key: 'kornak.carry_logical_slots',
    default: false,
    description:
      'Keep the logical slots that consumers create, and carry them through switchovers and failovers. Replicas restart to load a new slot, unless it is a failover slot. Setup turns this on in new clusters.',
  }),
  slotAwayDelayMs: duration({
    key: 'kornak.slot_away_delay',
    default: 70,
    min: 70,
    description:
      'Time that an inactive logical slot may confirm nothing before slot_consumer_away fires. Raise it for consumers that run on a schedule. It does not delay the drop of a slot that fills the disk.',
  }),
} satisfies Settings;

export type SlotSettings = ValuesOf<typeof SLOT_SETTINGS>;

/** Whether `manage_synchronized_standby_slots` is in effect. */
export function overridesStandbySlots(config: {
  readonly managesStandbySlots?: boolean;
  readonly useSlots?: boolean;
  readonly synchronousMode?: string;
}): boolean {
  return (
    config.managesStandbySlots === true && config.useSlots !== false && (config.synchronousMode ?? 'off') !== 'off'
  );
}

function readPermanentSlots(reader: SettingReader, name: string): PermanentSlots {
  for (const key of [...SLOTS_ALIASES, name]) {
    const value = valueOf(reader, key);
    if (isNothing(value)) continue;
    if (!isRecord(value)) note(reader, key, 'must be a map of slots; ignored');
    else if (Object.keys(value).length > 0) return permanentSlotsOf(reader, key, value);
  }
  return {};
}

/** Adds a permanent physical slot to a configuration or removes it, under the key that is in effect. */
export function withPermanentSlot(document: SettingMap, name: string, isWanted: boolean): SettingMap {
  const slotsAt = (key: string): SettingMap => (isRecord(document[key]) ? document[key] : {});
  const key = SLOTS_ALIASES.find((alias) => Object.keys(slotsAt(alias)).length > 0) ?? 'slots';
  return { ...document, [key]: mergePatch(slotsAt(key), { [name]: isWanted ? { type: 'physical' } : null }).value };
}

function permanentSlotsOf(reader: SettingReader, key: string, slots: SettingMap): PermanentSlots {
  const below: SettingReader = { map: slots, path: [...reader.path, key], problems: reader.problems };
  const read = Object.entries(slots).flatMap(([name, value]) => {
    const slot = permanentSlot(below, name, value);
    return slot === undefined ? [] : [[name, slot] as const];
  });
  return Object.fromEntries(read);
}

/** Values that count as unset where a map is expected. */
function isNothing(value: unknown): boolean {
  return value === undefined || value === null || value === false || value === 0 || value === '';
}

function permanentSlot(reader: SettingReader, name: string, value: unknown): PermanentSlot | undefined {
  const map = isNothing(value) ? {} : value;
  const read = isSlotName(name)
    ? isRecord(map)
      ? slotFrom(map)
      : failed('must be a map with type, database and plugin, or empty')
    : failed('is not a valid slot name: use 1 to 63 of a-z, 0-9 and _');
  if (read.kind === 'succeeded') return read.value;
  note(reader, name, `${read.why}; this slot is ignored`);
  return undefined;
}

function slotFrom(map: SettingMap): Result<PermanentSlot> {
  const [type, database, plugin] = ['type', 'database', 'plugin'].map((key) => textAt(map, key));
  const isDefined = database !== undefined && plugin !== undefined;
  const kind = type ?? (isDefined ? 'logical' : 'physical');
  if (kind === 'logical')
    return isDefined
      ? succeeded({ kind, database, plugin })
      : failed('is logical, so it needs a database and a plugin');
  return kind === 'physical' ? physicalFrom(map) : failed('must have the type physical or logical');
}

function physicalFrom(map: SettingMap): Result<PermanentSlot> {
  const clusterType = textAt(map, 'cluster_type');
  return clusterType === undefined || clusterType === 'primary' || clusterType === 'standby'
    ? succeeded({ kind: 'physical', clusterType })
    : failed('must have the cluster_type primary or standby, or none');
}

function textAt(map: SettingMap, key: string): string | undefined {
  const value = Object.hasOwn(map, key) ? map[key] : undefined;
  return typeof value === 'string' && value !== '' ? value : undefined;
}

function readIgnoreSlots(reader: SettingReader, key: string): readonly SlotMatcher[] {
  const value = valueOf(reader, key);
  if (isNothing(value)) return [];
  if (!Array.isArray(value)) {
    note(reader, key, 'must be a list of matchers; ignored');
    return [];
  }
  return value.flatMap((item: unknown) => {
    const matcher = matcherFrom(item);
    if (matcher === undefined)
      note(reader, key, 'each entry must be a map with name, type, database or plugin; one entry is ignored');
    return matcher === undefined ? [] : [matcher];
  });
}

/** An empty matcher is invalid, because it would protect every slot forever. */
function matcherFrom(item: unknown): SlotMatcher | undefined {
  if (!isRecord(item)) return undefined;
  const [name, type, database, plugin] = ['name', 'type', 'database', 'plugin'].map((key) => textAt(item, key));
  if (name === undefined && type === undefined && database === undefined && plugin === undefined) return undefined;
  return { name, type, database, plugin };
}
