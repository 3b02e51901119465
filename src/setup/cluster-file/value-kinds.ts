// The value types of the cluster file.
import { isIP } from 'node:net';
import { refuse } from '../../config/report.ts';
import {
  below,
  InvalidValue,
  type Kind,
  kind,
  type LocalSetting,
  type Place,
} from '../../config/settings/declaration.ts';
import { parseMap, parseText } from '../../config/settings/kinds.ts';
import { isRecord, type JsonRecord } from '../../core/basics/json-record.ts';
import { isHost } from '../../features/routing/members.ts';

/** A setting whose keys or items the user chooses. */
export interface Collection<Value> extends LocalSetting<Value> {
  readonly item: LocalSetting<unknown>;
}

/** Cluster and host names become parts of paths, certificates and unit files. Debian's Patroni names a cluster 15-main. */
export const NAME_PATTERN = /^(\d+-)?[a-z][\w.-]{0,47}$/i;

export function parseName(value: unknown): string {
  const name = parseText(value);
  if (!NAME_PATTERN.test(name))
    throw new InvalidValue(
      'must start with a letter, and have at most 48 letters, digits, dots, hyphens and underscores',
    );
  return name;
}

/** The name of a database or a role. */
export function parseSqlName(value: unknown): string {
  const name = parseText(value);
  if (Buffer.byteLength(name) > 63) throw new InvalidValue('must not be longer than 63 bytes');
  return name;
}

export function parseHostName(value: unknown): string {
  const name = parseText(value);
  if (!isHost(name)) throw new InvalidValue('must be a host name or an IP address');
  return name;
}

function parseAddress(value: unknown): string {
  const text = typeof value === 'string' ? value.trim() : '';
  if (isIP(text) === 0 || text.includes('%'))
    throw new InvalidValue('must be an IP address without a port; a host name for SSH belongs in ssh_host');
  const address = isIP(text) === 6 ? new URL(`http://[${text}]`).hostname.slice(1, -1) : text;
  if (/^(127\.|0\.|::1?$)/.test(address)) throw new InvalidValue('must be an address that other hosts can reach');
  return address;
}

/** In CIDR notation. A single address gets the full prefix length. */
export function parseNetwork(value: unknown): string {
  const [, address = '', bits] = /^([\da-f.:]+)(?:\/(0|[1-9]\d{0,2}))?$/i.exec(String(value).trim()) ?? [];
  const bitsMax = isIP(address) === 4 ? 32 : 128;
  if (isIP(address) === 0 || Number(bits ?? 0) > bitsMax)
    throw new InvalidValue('must be an IP address or a network, such as 10.20.0.0/24');
  const number = address.split('.').reduce((sum, octet) => sum * 256 + Number(octet), 0);
  if (bitsMax === 32 && number % 2 ** (32 - Number(bits ?? 32)) !== 0)
    throw new InvalidValue(`has bits set to the right of its prefix; write the first address of the network`);
  return `${address.toLowerCase()}/${bits ?? bitsMax}`;
}

/** The name in `{secret: NAME}`, or undefined if the value has another form. */
export function secretNameIn(value: unknown): string | undefined {
  const name = isRecord(value) && Object.keys(value).length === 1 ? value['secret'] : undefined;
  return typeof name === 'string' && /^\w[\w.-]*$/.test(name) ? name : undefined;
}

export const nameKind = kind({ types: ['text'] }, parseName);
export const sqlName = kind({ types: ['text'] }, parseSqlName);
export const ipAddress = kind({ types: ['text'] }, parseAddress);

export const secretReference = kind({ types: ['map'] }, (value) => {
  const name = secretNameIn(value);
  if (name === undefined)
    throw new InvalidValue('must be {secret: NAME}, where NAME is a file in the secrets directory');
  return name;
});

export const plainPath = kind({ types: ['text'] }, (value) => {
  const path = parseText(value).replace(/\/+$/, '');
  if (!/^(\/\w[\w.@+-]*){2,}$/.test(path))
    throw new InvalidValue(
      'must be an absolute path below a top-level directory, without spaces or special characters',
    );
  return path;
});

/** A list, or one value. */
export function listOf<Item>(parse: (value: unknown) => Item): Kind<readonly Item[]> {
  return kind({ types: ['list', 'text'] }, (value, place) => {
    const items: readonly unknown[] = Array.isArray(value) ? value : [value];
    const item = kind({ types: ['text'] }, parse)({ key: 'item', isRequired: true, description: '' });
    return items.map((each, index) => item.decode(each, below(place, String(index))));
  });
}

/** An empty list or map usually counts as unset. Here it means none, and not the default. */
export function keepingEmpty<Item>(setting: LocalSetting<readonly Item[] | undefined>): typeof setting {
  const isEmpty = (value: unknown): boolean =>
    typeof value === 'object' && value !== null && Object.keys(value).length === 0;
  return { ...setting, decode: (value, place) => (isEmpty(value) ? [] : setting.decode(value, place)) };
}

export type Named<Item> = readonly (Item & { readonly name: string })[];

/** Decodes a map from names to `item`. `expand` turns a short form of an entry into a map. */
export function decodeNamed<Item>(
  value: unknown,
  place: Place,
  form: { parseKey: (key: string) => string; item: LocalSetting<Item>; expand: (entry: unknown) => JsonRecord },
): Named<Item> {
  return Object.entries(parseMap(value)).map(([name, entry]) => {
    try {
      form.parseKey(name);
    } catch (error) {
      if (!(error instanceof InvalidValue)) throw error;
      const remedy = 'choose another name';
      refuse(place.report, 'invalidValue', {
        path: [...place.path, name],
        reason: `the name ${error.message}`,
        remedy,
      });
    }
    return { ...form.item.decode(isRecord(entry) ? entry : form.expand(entry), below(place, name)), name };
  });
}
