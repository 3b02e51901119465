// Turns a member's Patroni configuration into Kornak's. Only the sections of the stores and `kornak` change.
import { isDeepStrictEqual } from 'node:util';
import { isMap, isNode, isScalar, Lexer, parseDocument } from 'yaml';
import { CONSUL_SETTINGS } from '../../config/features/consul.ts';
import { type Finding, formatFinding } from '../../config/finding.ts';
import { decodeFiles } from '../../config/load.ts';
import type { Report } from '../../config/report.ts';
import { ETCD } from '../../config/sections/etcd.ts';
import { OTHER_STORES } from '../../config/review/review-stores.ts';
import type { ConfigDocument } from '../../config/sources/config-document.ts';
import { hostPortText, splitHostPort } from '../../config/values/address.ts';
import { indentContinuations } from '../../config/yaml/indent-continuations.ts';
import { YAML_DIALECT } from '../../config/yaml/yaml-dialect.ts';
import { normalizedText, readYaml } from '../../config/yaml/yaml-file.ts';
import { yamlFlow, yamlLines } from '../../config/yaml/yaml-text.ts';
import { textField } from '../../core/layout/fields.ts';
import { isRecord, type JsonRecord } from '../../core/basics/json-record.ts';
import { namesText } from '../../core/basics/first-few.ts';
import { maskedKey } from '../../core/settings/mask.ts';
import { MIGRATE_ERRORS } from '../../errors/features/migrate.ts';
import { Refusal } from '../../system/refusal.ts';

const ETCD_PORT = 2379;
const CONSUL_PORT = 8500;
const STORES = [...Object.keys(OTHER_STORES), 'etcd3'].toSorted();
const ADDRESS = /^(hosts?|port|scheme|url|proxy|srv|srv_suffix)$/;
const ETCD_ACCESS = [
  'protocol',
  'username',
  'password',
  'password_file',
  'cacert',
  'ca_cert',
  'cert',
  'key',
  'verify',
  'verify_hostname',
  'hostname_checks_common_name',
  'use_proxies',
];

/** Names the section that Patroni uses: the first store in alphabetical order. Throws Refusal for etcd3 or none. */
export function oldStoreOf(map: JsonRecord): string {
  // An etcd3 section without an address only holds the credentials for the new etcd.
  const usesEtcd3 = ['host', 'hosts', 'url', 'proxy', 'srv'].some((key) => key in sectionOf(map, 'etcd3'));
  const store = STORES.find((name) => (name === 'etcd3' ? usesEtcd3 : isRecord(map[name])));
  if (store === undefined || store === 'etcd3') throw new Refusal(MIGRATE_ERRORS.noOtherStore());
  return store;
}

/** `hosts` is the value of --etcd3. Without it, the addresses come from the `etcd3` or `etcd` section. */
export function convertSettings(map: JsonRecord, hosts: string | undefined): JsonRecord {
  return { ...filterKeys(map, (key) => !STORES.includes(key)), ...newSections(map, hosts) };
}

/** One line for each store's section that has keys, other than its address, which `converted` lacks. */
export function droppedSettings(map: JsonRecord, converted: JsonRecord): readonly string[] {
  const etcd = sectionOf(converted, 'etcd3');
  const successors: Readonly<Record<string, JsonRecord>> = {
    etcd,
    etcd3: etcd,
    consul: sectionOf(sectionOf(converted, 'kornak'), 'consul'),
  };
  return STORES.flatMap((store) => {
    const keys = Object.keys(sectionOf(map, store)).filter(
      (key) => !ADDRESS.test(key) && !(key in (successors[store] ?? {})),
    );
    const names = namesText(keys.map((key) => `${store}.${maskedKey(key)}`));
    return keys.length === 0 ? [] : [`these settings apply only to the old store, and are left out: ${names}`];
  });
}

/** What Kornak says about converted settings. Throws Refusal for an error. A missing key may be in the service's environment. */
export function reviewSettings(document: ConfigDocument): readonly string[] {
  const { findings } = decodeFiles([{ ...document, findings: [] }], {});
  refuseErrors(findings.filter(({ kind }) => kind !== 'missingKey'));
  return findings.map(formatFinding);
}

/** Keeps all comments, and the text of the other sections. Throws Refusal unless the result reads back as intended. */
export function convertFile(written: string, file: string, hosts: string): string {
  const { map = {}, findings } = readYaml(written, file);
  refuseErrors(findings);
  const store = oldStoreOf(map);
  const text = normalizedText(written);
  const settings = convertSettings(map, hosts);
  // Otherwise an agent that starts too early, or with the wrong etcd, would find no cluster there and elect a second leader.
  const kornak = { ...sectionOf(settings, 'kornak'), require_migration: true };
  for (const source of [text, indentContinuations(text)]) {
    const converted = replaceSections(source, { ...newSections(map, hosts), kornak });
    if (isDeepStrictEqual(readYaml(converted, file).map, { ...settings, kornak })) return converted;
  }
  const detail = `the ${store} section cannot be replaced by itself; write it without YAML anchors or merge keys`;
  throw new Refusal(MIGRATE_ERRORS.unusableFile({ detail }));
}

function refuseErrors(findings: readonly Finding[]): void {
  const detail = findings
    .filter(({ severity }) => severity === 'error')
    .map(formatFinding)
    .join('; ');
  if (detail !== '') throw new Refusal(MIGRATE_ERRORS.unusableFile({ detail }));
}

function filterKeys(map: JsonRecord, isKept: (key: string) => boolean): JsonRecord {
  return Object.fromEntries(Object.entries(map).filter(([key]) => isKept(key)));
}

function sectionOf(map: JsonRecord, name: string): JsonRecord {
  const section = map[name];
  return isRecord(section) ? section : {};
}

function newSections(map: JsonRecord, hosts: string | undefined): JsonRecord {
  const consul = sectionOf(map, 'consul');
  const registers = (consul['register_service'] ?? false) !== false;
  return {
    etcd3: etcdSection({ ...forNewEtcd(sectionOf(map, 'etcd'), hosts), ...sectionOf(map, 'etcd3') }, hosts),
    ...(registers && { kornak: { ...sectionOf(map, 'kornak'), consul: consulSection(consul) } }),
  };
}

/** A section that skips a check of its own etcd's certificate has not asked for that with another etcd. */
function forNewEtcd(old: JsonRecord, list: string | undefined): JsonRecord {
  if (list === undefined) return old;
  const report: Report = { document: { map: { etcd: old }, places: new Map() }, findings: [] };
  const access = ETCD.decode({ ...old, namespace: null }, { path: ['etcd'], report });
  const endpoints = report.findings.some(({ severity }) => severity === 'error') ? [] : access.endpoints;
  const isSame = endpointsIn(list).some(({ host }) => endpoints.some((url) => url.endsWith(`//${host}`)));
  return isSame ? old : filterKeys(old, (key) => key !== 'verify' && key !== 'verify_hostname');
}

function endpointsIn(list: string): readonly ReturnType<typeof parseEndpoint>[] {
  return list
    .split(/[\s,]+/)
    .filter((entry) => entry !== '')
    .map(parseEndpoint);
}

function etcdSection(old: JsonRecord, list: string | undefined): JsonRecord {
  if (list === undefined && Object.keys(old).length === 0)
    throw new Refusal(MIGRATE_ERRORS.noEtcd({ fault: 'missing' }));
  if (list === undefined) return old;
  const entries = endpointsIn(list);
  const protocols = new Set(entries.flatMap(({ protocol }) => protocol ?? []));
  if (entries.length === 0 || protocols.size > 1) throw new Refusal(MIGRATE_ERRORS.noEtcd({ fault: 'invalid' }));
  const [protocol = /^https/.exec(textField(old, 'proxy') ?? textField(old, 'url') ?? '')?.[0]] = protocols;
  return {
    hosts: entries.map(({ host }) => host),
    ...filterKeys(old, (key) => ETCD_ACCESS.includes(key)),
    ...(protocol !== undefined && { protocol }),
  };
}

/** An entry may contain a password, so the error does not repeat it. */
function parseEndpoint(entry: string): { readonly protocol: string | undefined; readonly host: string } {
  const [, protocol, rest] = /^(?:(https?):\/\/)?([\w.:[\]-]+)\/?$/.exec(entry) ?? [];
  const address = rest === undefined ? undefined : splitHostPort(rest, ETCD_PORT);
  if (address === undefined) throw new Refusal(MIGRATE_ERRORS.noEtcd({ fault: 'invalid' }));
  return { protocol, host: hostPortText(address) };
}

function consulSection(old: JsonRecord): JsonRecord {
  const known = new Set(Object.values(CONSUL_SETTINGS.settings ?? {}).map(({ key }) => key));
  return { ...filterKeys(old, (key) => known.has(key)), url: consulUrl(old) };
}

/** As in Patroni, `url` has precedence, and its port defaults to Consul's. */
function consulUrl(old: JsonRecord): string {
  const url = textField(old, 'url');
  if (url !== undefined) return url.replace(/^(https?:\/\/(?:\[[^\]]*]|[^:/]+))\/?$/, `$1:${CONSUL_PORT}`);
  const address = splitHostPort(textField(old, 'host') ?? '127.0.0.1', CONSUL_PORT);
  if (address === undefined)
    throw new Refusal(MIGRATE_ERRORS.unusableFile({ detail: 'consul.host is not a host or host:port' }));
  return `${textField(old, 'scheme') ?? 'http'}://${hostPortText({ ...address, port: Number(old['port'] ?? address.port) })}`;
}

/** The new sections take the place of the first old one. Comments from within an old section move above it. */
function replaceSections(text: string, sections: JsonRecord): string {
  const root = parseDocument(text, YAML_DIALECT).contents;
  if (!isMap(root)) return text;
  const replaced = new Set([...STORES, ...Object.keys(sections)]);
  const spans = root.items.flatMap(({ key, value }) =>
    isScalar(key) && isNode(value) && replaced.has(String(key.value)) ? [[key.range[0], value.range[1]] as const] : [],
  );
  const isFlow = root.flow === true;
  const added = isFlow ? [yamlFlow(sections).slice(1, -1)] : yamlLines(sections).split('\n');
  return spans.reduceRight((result, [start, end], index) => {
    const old = text.slice(start, end).trimEnd();
    const comments = [...new Lexer().lex(old)].filter((token) => token.startsWith('#'));
    const indent = ' '.repeat(start - text.lastIndexOf('\n', start) - 1);
    const lines = [...comments, ...(index === 0 ? added : [''])].join(`\n${indent}`);
    const rest = result.slice(start + old.length);
    return result.slice(0, start) + lines + (isFlow && index > 0 ? rest.replace(/^\s*,/, '') : rest);
  }, text);
}
