import { existsSync } from 'node:fs';
import { type ConfigDocument, EMPTY_DOCUMENT, locate, overlay, valueAt } from './sources/config-document.ts';
import { decodeLocalConfig } from './decode/decode-local-config.ts';
import { configFromEnvironment, type Environment, wholeConfiguration } from './sources/environment.ts';
import { type Finding, finding, type Location, type Path } from './finding.ts';
import type { LocalConfig } from './local-config.ts';
import { withoutOlderForms } from './sources/older-forms.ts';
import { readConfigPath } from './sources/read-config-path.ts';
import { localOnlyPaths } from './features/feature-settings.ts';
import { refuse, type Report } from './report.ts';
import { withSecretFiles } from './sources/secret-files.ts';
import { reviewIntent } from './review/review-intent.ts';
import { reviewKeys } from './review/review-keys.ts';
import { reviewSecurity } from './review/review-security.ts';
import { reviewStores } from './review/review-stores.ts';
import { reviewUnsupported } from './review/review-unsupported.ts';
import { correctFileNameKeys } from './values/file-name-keys.ts';
import { exceededLimit } from './yaml/limits.ts';
import type { YamlFile } from './yaml/yaml-file.ts';

export interface Loaded {
  /** undefined: an error is among the findings, and the agent must not start. */
  readonly config: LocalConfig | undefined;
  /** Errors first. */
  readonly findings: readonly Finding[];
  /** All sources merged, before decoding. */
  readonly document: ConfigDocument;
  /** Where a value was written. */
  readonly place: (path: Path) => Location | undefined;
}

/**
 * Reads files and directories in order. Later ones override earlier ones, and the environment overrides all. Never throws: every problem
 * becomes a finding.
 */
export async function load(paths: readonly string[], env: Environment): Promise<Loaded> {
  const files = (await Promise.all(paths.map(readConfigPath))).flat();
  const whole = paths.length === 0 ? wholeConfiguration(env) : undefined;
  // If one variable holds the entire configuration, the other variables are ignored.
  const merged = whole === undefined ? mergeFiles(files, env) : mergeFiles([whole], {});
  return decodeMerged(hasError(merged.findings) ? merged : { ...merged, document: await withSecretFiles(merged) });
}

/** Like `load`, but a missing file is accepted if the environment is complete. Container images name a file even if it does not exist. */
export async function loadAtStart(paths: readonly string[], env: Environment): Promise<Loaded> {
  const alone = paths.length > 0 && !paths.some(existsSync) ? await load([], env) : undefined;
  if (alone?.config === undefined) return load(paths, env);
  const reason = 'there is no such file; using only the environment';
  return {
    ...alone,
    findings: [
      ...paths.map((path) => finding({ kind: 'unreadableFile', path: [path], reason, severity: 'warning' })),
      ...alone.findings,
    ],
  };
}

/** Like `load`, for files that are already in memory. It does not read password files. */
export function decodeFiles(files: readonly YamlFile[], env: Environment): Loaded {
  return decodeMerged(mergeFiles(files, env));
}

function mergeFiles(files: readonly YamlFile[], env: Environment): Report {
  const environment = configFromEnvironment(env);
  const findings = [...files.flatMap((file) => file.findings), ...environment.findings];
  const layers = files.flatMap(({ map, places }) => (map === undefined ? [] : [{ map, places }]));
  const merged = [...layers, environment.document].reduce(overlay, EMPTY_DOCUMENT);
  const isEmpty = Object.keys(merged.map).length === 0;
  if (isEmpty && !hasError(findings)) findings.push(nothingGiven());
  const exceeded = exceededLimit(merged.map);
  if (exceeded !== undefined)
    findings.push(
      finding({ kind: 'limitExceeded', path: [], reason: `the configuration ${exceeded}`, severity: 'error' }),
    );
  return { document: merged, findings };
}

function decodeMerged({ document: merged, findings }: Report): Loaded {
  const { document, findings: taken } = correctFileNameKeys({ ...merged, map: withoutOlderForms(merged.map) });
  const place = (path: Path): Location | undefined => locate(document, path);
  if (hasError(findings)) return { config: undefined, findings: errorsFirst(findings), document, place };
  const report: Report = { document, findings: [...findings, ...taken] };
  reviewStores(report);
  reviewUnsupported(report);
  const decoded = decodeLocalConfig(document);
  const hasOtherStore = hasError(report.findings);
  // After an error about an unsupported DCS, do not also report the missing etcd3 section.
  report.findings.push(...decoded.findings.filter(({ path }) => !(hasOtherStore && path === 'etcd3')));
  refuseSecretsForEtcd(report);
  reviewKeys(report);
  if (decoded.config !== undefined) {
    reviewSecurity(decoded.config, report);
    reviewIntent(decoded.config, report);
  }
  const config = hasError(report.findings) ? undefined : decoded.config;
  return { config, findings: errorsFirst(report.findings), document, place };
}

/** bootstrap.dcs is copied to etcd. */
function refuseSecretsForEtcd(report: Report): void {
  const dcs = ['bootstrap', 'dcs'];
  for (const path of localOnlyPaths(valueAt(report.document, dcs)))
    refuse(report, 'invalidValue', {
      path: [...dcs, ...path],
      reason: 'must not be stored in etcd',
      remedy: `set ${path.join('.')} outside bootstrap.dcs`,
    });
}

function hasError(findings: readonly Finding[]): boolean {
  return findings.some(({ severity }) => severity === 'error');
}

export function errorsFirst(findings: readonly Finding[]): readonly Finding[] {
  return findings.toSorted((a, b) => Number(a.severity === 'warning') - Number(b.severity === 'warning'));
}

function nothingGiven(): Finding {
  return finding({
    kind: 'noConfiguration',
    path: [],
    reason: 'there is no configuration',
    remedy: 'name a file, or set PATRONI_CONFIGURATION',
    severity: 'error',
  });
}
