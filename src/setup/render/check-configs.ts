// Decodes the members' and routers' files as those programs will. Only now do the files have the real secrets in them.
import type { Finding } from '../../config/finding.ts';
import { decodeFiles } from '../../config/load.ts';
import { refuse, type Report } from '../../config/report.ts';
import { CTL } from '../../config/sections/ctl.ts';
import { ETCD } from '../../config/sections/etcd.ts';
import { KORNAK } from '../../config/sections/kornak.ts';
import { secretFromText } from '../../config/sources/secret-files.ts';
import { readYaml } from '../../config/yaml/yaml-file.ts';
import { isRecord, type JsonRecord } from '../../core/basics/json-record.ts';
import { HIDDEN } from '../../core/settings/mask.ts';
import { SETUP_ERRORS } from '../../errors/features/setup.ts';
import { Refusal } from '../../system/refusal.ts';
import { hostLabel } from '../cluster-file/cluster-spec.ts';
import { featureSections, withSecrets } from '../cluster-file/feature-sections.ts';
import { secretLine } from './secrets.ts';
import type { Blueprint } from './blueprint.ts';
import { hostSetup } from './host-setup.ts';
import { PATHS } from './layout.ts';
import type { ManagedFile } from './managed-file.ts';

/** Throws Refusal if an agent or a router would not start with its file. */
export function checkConfigs(blueprint: Blueprint): void {
  for (const host of blueprint.hosts) {
    const { files } = hostSetup(host, blueprint);
    for (const file of files.filter(({ path }) => path === PATHS.member || path === PATHS.router)) {
      const errors = findingsOf(file, files).filter(({ severity }) => severity === 'error');
      const detail = errors.map((error) => `\n  ${describe(error, blueprint)}`).join('');
      if (errors.length > 0)
        throw new Refusal(SETUP_ERRORS.invalidConfig({ path: file.path, host: hostLabel(host), detail }));
    }
  }
}

function findingsOf({ path, content }: ManagedFile, files: readonly ManagedFile[]): readonly Finding[] {
  const { map: written = {}, places, findings } = readYaml(content, path);
  const report: Report = { document: { map: written, places }, findings: [...findings] };
  const map = withPasswords(written, [], files, report);
  if (path === PATHS.member) return decodeFiles([{ map, places, findings: report.findings }], {}).findings;
  for (const section of [ETCD, CTL, KORNAK]) section.decode(map[section.key], { path: [section.key], report });
  return report.findings;
}

/** Replaces each `password_file` with the password that setup writes into that file. */
function withPasswords(
  map: JsonRecord,
  path: readonly string[],
  files: readonly ManagedFile[],
  report: Report,
): JsonRecord {
  const entries = Object.entries(map).map(([key, value]): readonly [string, unknown] => {
    if (isRecord(value)) return [key, withPasswords(value, [...path, key], files, report)];
    const file = key === 'password_file' ? files.find((each) => each.path === value) : undefined;
    if (file === undefined) return [key, value];
    const password = secretFromText(file.content);
    if (/[\r\n\0]/.test(password))
      refuse(report, 'invalidValue', { path: [...path, 'password'], reason: 'must be a single line of text' });
    return ['password', password];
  });
  return Object.fromEntries(entries);
}

/** Names the secrets at the finding's path. It leaves out the value, since any key may hold a secret. */
function describe({ path, reason }: Finding, { spec, secrets }: Blueprint): string {
  const etcdPassword = spec.existingEtcd?.password;
  const names = path === 'etcd3.password' && etcdPassword !== undefined ? [etcdPassword] : [];
  withSecrets({ kornak: featureSections(spec) }, (name, at) => {
    if (`${at.join('.')}.`.startsWith(`${path}.`)) names.push(name);
    return name;
  });
  const text = names.reduce((rest, name) => rest.replaceAll(secretLine(secrets, name), HIDDEN), reason);
  return `${path}${names.length === 0 ? '' : ` (the secret ${names.join(' or ')})`}: ${text}`;
}
