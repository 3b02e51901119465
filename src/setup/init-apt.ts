// Lets `kornakctl setup init` propose apt.postgresql.org where a distribution's own package has a known fault, or may be too old
// for an import.
import { InvalidValue } from '../config/settings/declaration.ts';
import type { JsonRecord } from '../core/basics/json-record.ts';
import { knownFaults } from '../features/health/known-faults.ts';
import { hostsWith } from './cluster-file/cluster-spec.ts';
import { decodeClusterMap } from './cluster-file/read-cluster-file.ts';
import { repositoriesIn } from './cluster-file/repositories.ts';
import type { Interview } from './init-interview.ts';

/** The packages of each supported release. */
const RELEASES = {
  'Debian 12': { postgres: 15, pgbackrest: '2.45', pgbouncer: '1.18.0' },
  'Debian 13': { postgres: 17, pgbackrest: '2.55.1', pgbouncer: '1.24.1' },
  'Ubuntu 24.04': { postgres: 16, pgbackrest: '2.50', pgbouncer: '1.22.0' },
  'Ubuntu 26.04': { postgres: 18, pgbackrest: '2.58.0', pgbouncer: '1.25' },
};

/**
 * Init does not contact the machines, so it asks only if every release that they may run has a fault, or if an import needs a
 * version. The plan names the actual faults. Without a terminal, only that version and faults that endanger the backups add the
 * repository, because the machines may be unable to reach it.
 */
export async function aptSource(interview: Interview): Promise<JsonRecord> {
  const { file, isInteractive, ask, note } = interview;
  const spec = decodeClusterMap(file);
  const { version } = spec.postgres;
  const usage = { storages: repositoriesIn(spec).map(({ repository }) => repository), major: version };
  const hasPool = hostsWith('proxy', spec.hosts).length > 0;
  const possible = Object.entries(RELEASES)
    .filter(([name]) => spec.ssh.user !== 'ubuntu' || name.startsWith('Ubuntu'))
    .map(([name, { postgres, pgbackrest, pgbouncer }]) => ({
      name,
      postgres,
      backup: knownFaults({ pgbackrest }, usage).slice(0, 1),
      pool: hasPool ? knownFaults({ pgbouncer }, usage).slice(-1) : [],
    }));
  const lines = possible.flatMap(({ name, backup, pool }) =>
    [...backup, ...pool].map((fault) => `  On ${name}, ${fault}.`),
  );
  if (lines.length > 0)
    note(["The distributions' own packages have faults that this cluster can meet:", ...lines].join('\n'));
  if (version !== undefined) {
    const own = possible.map(({ name, postgres }) => `${name} has ${postgres}`).join(', ');
    note(`The import needs PostgreSQL ${version} or later. ${own}.`);
  } else if (!possible.every(({ backup, pool }) => backup.length > 0 || (isInteractive && pool.length > 0))) {
    if (lines.length > 0)
      note('  On such machines, enable "apt.postgresql" in the file, which installs a fixed version.');
    return {};
  }
  const what =
    version === undefined ? 'fixed versions, and PostgreSQL,' : `PostgreSQL ${version}, and any fixed versions,`;
  const answer = await ask(`Install ${what} from apt.postgresql.org (yes or no)`, 'yes');
  if (/^no?$/i.test(answer)) return version === undefined ? {} : ownVersion(version, interview);
  if (!/^y(es)?$/i.test(answer)) throw new InvalidValue('must be yes or no');
  note('  Using apt.postgresql.org');
  return { apt: { postgresql: true } };
}

/** The file states it, so that the plan refuses machines with an older one before anything is installed. */
async function ownVersion(oldest: number, { ask }: Interview): Promise<JsonRecord> {
  const version = Number(await ask("  The machines' own version of PostgreSQL"));
  if (!(version >= oldest)) throw new InvalidValue(`the import needs PostgreSQL ${oldest} or later`);
  return { postgresql: { version } };
}
