// Where kornakctl finds etcd and the REST API. A member's file works, and its other sections are not checked.
import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { formatFinding } from '../config/finding.ts';
import type { CtlAccess, EtcdConfig } from '../config/local-config.ts';
import type { Report } from '../config/report.ts';
import { reviewSecurityKeys } from '../config/review/review-keys.ts';
import { reviewEtcdSecurity, reviewSkippedCheck } from '../config/review/review-security.ts';
import { CTL, ctlAccess } from '../config/sections/ctl.ts';
import { ETCD } from '../config/sections/etcd.ts';
import { RESTAPI_FOR_CLIENTS } from '../config/sections/restapi.ts';
import type { LocalSetting } from '../config/settings/declaration.ts';
import { EMPTY_DOCUMENT, mapAt, overlay } from '../config/sources/config-document.ts';
import { configFromEnvironment, type Environment, wholeConfiguration } from '../config/sources/environment.ts';
import { readConfigPath } from '../config/sources/read-config-path.ts';
import { withSecretFiles } from '../config/sources/secret-files.ts';
import type { SettingMap } from '../core/settings/read-settings.ts';
import { Refusal } from '../system/refusal.ts';
import { dcsFromUrl } from './dcs-url.ts';
import { loginDerivedFrom, withRolePasswords } from './role-passwords.ts';
import { type ServerTls, serverTlsOf } from './server-tls.ts';
import { CTL_ERRORS } from '../errors/ctl.ts';
import { chooseHintsFor } from '../system/setup-host.ts';

export interface CtlConfig extends CtlAccess {
  readonly scope: string | undefined;
  readonly namespace: string;
  readonly etcd: EtcdConfig;
  /** The REST API address in the file, if it is a member's file. */
  readonly apiUrl: string | undefined;
  readonly serverTls?: ServerTls | undefined;
}

export interface CtlOptions {
  readonly configFile: string | undefined;
  readonly dcsUrl: string | undefined;
  readonly isInsecure: boolean;
}

export const AGENT_FILE = '/etc/kornak/kornak.yml';
/** The files of the package's systemd units. */
const SERVICE_FILES = [AGENT_FILE, '/etc/kornak/router.yml'];

/** Throws Refusal if a setting is unusable or no etcd is configured. `warn` gets security settings and values that may be misread. */
export async function loadCtlConfig(
  options: CtlOptions,
  env: Environment,
  warn: (line: string) => void = () => undefined,
): Promise<CtlConfig> {
  return decodeCtlConfig(await readCtlDocument(options, env), options, warn);
}

/** Like `loadCtlConfig`, for a document that has been read. */
export function decodeCtlConfig(report: Report, options: CtlOptions, warn: (line: string) => void): CtlConfig {
  const { document } = report;
  const dcs = options.dcsUrl === undefined ? undefined : dcsFromUrl(options.dcsUrl);
  const access = ctlAccess(decodeSection(CTL, report), decodeSection(RESTAPI_FOR_CLIENTS, report));
  const etcd = etcdFrom(report, dcs?.endpoint);
  reviewSecurityKeys(report, [CTL.key, ETCD.key, RESTAPI_FOR_CLIENTS.key]);
  if (dcs === undefined) reviewEtcdSecurity(etcd, report);
  else reviewSkippedCheck(etcd, report);
  for (const found of report.findings) warn(formatFinding(found));
  const scope = textOf(document.map, 'scope');
  return {
    ...access,
    authentication: access.authentication ?? loginDerivedFrom(report, scope),
    scope,
    namespace: dcs?.namespace ?? textOf(document.map, 'namespace') ?? 'service',
    etcd,
    serverTls: serverTlsOf(document),
    apiUrl: ownApiUrl(mapAt(document, ['restapi'])),
    isInsecure: options.isInsecure || access.isInsecure,
  };
}

/** Decodes one section below `kornak:` of the file that kornakctl reads. Throws Refusal if it is invalid. */
export async function loadKornakSection<Value>(
  setting: LocalSetting<Value>,
  options: CtlOptions,
  env: Environment,
): Promise<Value> {
  const report = await readCtlDocument(options, env);
  const written = mapAt(report.document, ['kornak'])[setting.key];
  const value = setting.decode(written, { path: ['kornak', setting.key], report });
  throwFirstError(report);
  return value;
}

export async function readCtlDocument(options: CtlOptions, env: Environment): Promise<Report> {
  const { configFile } = options;
  const path = configFile ?? namedFile(env) ?? defaultFiles(options, env).find((file) => existsSync(file));
  if (path !== undefined && !existsSync(path)) throw new Refusal(CTL_ERRORS.configFileMissing({ path }));
  chooseHintsFor(path);
  const files = path === undefined ? [wholeConfiguration(env) ?? []].flat() : await readConfigPath(path);
  const layers = [...files.map(({ map = {}, places }) => ({ map, places })), configFromEnvironment(env).document];
  const report = { document: layers.reduce(overlay, EMPTY_DOCUMENT), findings: files.flatMap((file) => file.findings) };
  throwFirstError(report);
  // The user may not be allowed to read the member's other secrets.
  const document = await withSecretFiles(report, (name) => /^(ctl|etcd3|restapi\.authentication)\./.test(name));
  throwFirstError(report);
  return { ...report, document: await withRolePasswords(document) };
}

/** Throws Refusal if the section is invalid. */
export function decodeSection<Value>(
  setting: LocalSetting<Value>,
  report: Report,
  written = report.document.map[setting.key],
): Value {
  const value = setting.decode(written, { path: [setting.key], report });
  throwFirstError(report);
  return value;
}

function throwFirstError({ findings }: Report): void {
  const error = findings.find(({ severity }) => severity === 'error');
  if (error !== undefined) throw new Refusal(CTL_ERRORS.invalidConfig({ detail: formatFinding(error) }));
}

export function namedFile(env: Environment): string | undefined {
  return [env['KORNAKCTL_CONFIG_FILE'], env['PATRONICTL_CONFIG_FILE']].find(
    (file) => file !== undefined && file !== '',
  );
}

/** The service's file is the last resort, because it must not replace a cluster that the caller has named in another way. */
function defaultFiles({ dcsUrl }: CtlOptions, env: Environment): readonly string[] {
  const isNamed =
    dcsUrl !== undefined ||
    wholeConfiguration(env) !== undefined ||
    ETCD.key in configFromEnvironment(env).document.map;
  const folder = join(homedir(), '.config');
  return [
    join(folder, 'kornak', 'kornakctl.yaml'),
    join(folder, 'patroni', 'patronictl.yaml'),
    ...(isNamed ? [] : SERVICE_FILES),
  ];
}

/** `-d` replaces only the address. Credentials and certificates still come from the file. */
function etcdFrom(report: Report, endpoint: string | undefined): EtcdConfig {
  if (endpoint === undefined && report.document.map[ETCD.key] === undefined)
    throw new Refusal(CTL_ERRORS.etcdNotConfigured());
  if (endpoint === undefined) return decodeSection(ETCD, report);
  const withoutAddress = { host: 'localhost', hosts: null, url: null, proxy: null, port: null, protocol: null };
  const etcd = decodeSection(ETCD, report, { ...mapAt(report.document, [ETCD.key]), ...withoutAddress });
  // A file that skips a check for its own etcd has not asked for that with another one.
  const keepsCheck = etcd.check === 'alternative names' || !namesOtherEtcd(report, endpoint);
  return { ...etcd, endpoints: [endpoint], srv: undefined, check: keepsCheck ? etcd.check : 'full' };
}

function namesOtherEtcd({ document }: Report, endpoint: string): boolean {
  const report: Report = { document, findings: [] };
  const own = ETCD.decode(document.map[ETCD.key], { path: [ETCD.key], report });
  const error = report.findings.find(({ severity }) => severity === 'error');
  // A section without an address is meant for whichever etcd is named.
  return error === undefined ? !own.endpoints.includes(endpoint) : error.kind !== 'missingKey';
}

function ownApiUrl(restapi: SettingMap): string | undefined {
  const address = textOf(restapi, 'connect_address') ?? textOf(restapi, 'listen');
  if (address === undefined) return undefined;
  const scheme = textOf(restapi, 'certfile') === undefined ? 'http' : 'https';
  const reachable = address.replace(/^(?:\*|0\.0\.0\.0)?(?=:\d+$)/, '127.0.0.1');
  return `${scheme}://${reachable}/patroni`;
}

function textOf(map: SettingMap, key: string): string | undefined {
  const value = map[key];
  if (typeof value === 'number') return String(value);
  return typeof value === 'string' && value !== '' ? value : undefined;
}
