// Decides which of pg_hba.conf, pg_ident.conf and pg_hosts.conf the agent manages, and the parameters that name them.
import { join } from 'node:path';
import type { RoleSettings } from '../../../core/settings/role-settings.ts';
import type { ServerParameter } from '../../../core/settings/server-parameters.ts';
import { configDirOf, type PostgresOptions } from '../base/options.ts';
import { hasParameter } from './newer-parameters.ts';
import type { ConfText, OwnParameters } from './postgresql-conf.ts';

const FILES = { hba_file: 'pg_hba.conf', ident_file: 'pg_ident.conf', hosts_file: 'pg_hosts.conf' } as const;

export type AccessFileName = (typeof FILES)[keyof typeof FILES];

export interface ManagedFiles extends OwnParameters {
  readonly names: readonly AccessFileName[];
  readonly parameters: ConfText['parameters'];
  /** The configured lines of pg_hosts.conf, if they apply. */
  readonly hostsLines: readonly string[] | undefined;
  /** Why they do not apply. */
  readonly unused: readonly string[];
}

/** The agent manages a file unless its parameter names another. */
export function managedFiles(
  options: PostgresOptions,
  role: RoleSettings | undefined,
  given: ReadonlyMap<string, ServerParameter>,
  majorVersion: number,
): ManagedFiles {
  const pathOf = (name: keyof typeof FILES): string => join(configDirOf(options), FILES[name]);
  const isOurs = (name: keyof typeof FILES): boolean => (given.get(name)?.text ?? pathOf(name)) === pathOf(name);
  const unlessGiven = (name: keyof typeof FILES) => (given.has(name) ? [] : [[name, pathOf(name)] as const]);
  const always = ['hba_file', 'ident_file'] as const;
  const common = { names: always.filter(isOurs).map((name) => FILES[name]), parameters: always.flatMap(unlessGiven) };
  const lines = role?.pgHosts ?? options.pgHosts;
  const isKnown = hasParameter('hosts_file', majorVersion);
  if (!isKnown || !isOurs('hosts_file')) {
    const why = isKnown ? 'the parameter hosts_file names another file' : 'it needs PostgreSQL 19 or later';
    return { ...common, hostsLines: undefined, unused: lines ? [`postgresql.pg_hosts has no effect: ${why}`] : [] };
  }
  // Without lines, a hosts_file in an included file stays in effect. PostgreSQL would silently use other certificates without it.
  const place = lines === undefined ? 'defaults' : 'overrides';
  const names = [...common.names, FILES.hosts_file];
  return { ...common, names, [place]: unlessGiven('hosts_file'), hostsLines: lines, unused: [] };
}
