// The apt sources for the cluster file's `apt` section. Each repository is trusted only with its own key.
import type { ClusterSpec, Host } from '../cluster-file/cluster-spec.ts';
import { GENERATED } from './managed-file.ts';

export const APT_SOURCES = '/etc/apt/sources.list.d/kornak-setup.sources';

/** It is in postgresql-common, or from Debian 13 in postgresql-client-common. Their updates keep it current. */
const POSTGRESQL_KEY = '/usr/share/postgresql-common/pgdg/apt.postgresql.org.gpg';

/** The contents of APT_SOURCES, or undefined if the host needs none. `codename` is that of its release, such as bookworm. */
export function aptSources({ roles }: Host, { apt }: ClusterSpec, codename: string): string | undefined {
  const entries = [
    ...(apt.postgresql === undefined ? [] : [entry(apt.postgresql, `${codename}-pgdg`, ` ${POSTGRESQL_KEY}`)]),
    ...(apt.kornak === undefined ? [] : [entry(apt.kornak.url, 'stable', continuationLines(apt.kornak.key))]),
  ];
  if (entries.length === 0 || roles.every((role) => role === 'etcd')) return undefined;
  return `# ${GENERATED}\n${entries.join('\n')}`;
}

/** The distribution's packages without which apt cannot read the sources. */
export function sourcePrerequisites(sources: string): readonly string[] {
  return [
    ...(sources.includes('URIs: https:') ? ['ca-certificates'] : []),
    ...(sources.includes(POSTGRESQL_KEY) ? ['postgresql-common', 'postgresql-client-common'] : []),
  ];
}

function entry(url: string, suite: string, signedBy: string): string {
  return `Types: deb\nURIs: ${url}\nSuites: ${suite}\nComponents: main\nSigned-By:${signedBy}\n`;
}

/** In a deb822 field, a dot stands for an empty line. */
function continuationLines(text: string): string {
  return text
    .split('\n')
    .map((line) => `\n ${line || '.'}`)
    .join('');
}
