// The known faults of PgBouncer's and pgBackRest's versions. The plan, doctor and `setup init` warn of them, and refuse nothing. Pure.
import { isIP } from 'node:net';
import { BUCKET_TYPES, type Storage, storageTypesOf } from '../../config/features/backup-repository.ts';
import { isAtLeast } from '../../core/basics/version-order.ts';

/** What a cluster does with the programs. */
export interface Usage {
  readonly storages: readonly Storage[];
  /** PostgreSQL's major version, if it is known. */
  readonly major: number | undefined;
}

interface KnownFault {
  readonly program: 'PgBouncer' | 'pgBackRest';
  /** The first version that has it. Without it, all earlier ones do. */
  readonly since?: string;
  readonly fixedIn: string;
  /** An older package whose changelog names it has the fix too. */
  readonly cve?: string;
  /** Follows the program's name and version. */
  readonly effect: string;
  readonly isMet: (usage: Usage) => boolean;
}

const KNOWN_FAULTS: readonly KnownFault[] = [
  {
    // pgbouncer/pgbouncer#1025
    program: 'PgBouncer',
    since: '1.21',
    fixedIn: '1.22.1',
    effect: "mishandles some drivers' COPY FROM STDIN, which can leak memory and break prepared statements",
    isMet: () => true,
  },
  {
    // pgbouncer/pgbouncer#1105
    program: 'PgBouncer',
    since: '1.23',
    fixedIn: '1.23.1',
    effect: 'can crash after a reload',
    isMet: () => true,
  },
  {
    program: 'PgBouncer',
    fixedIn: '1.26.2',
    cve: 'CVE-2026-145683',
    effect: "can let any user with a login run SQL on another user's connection",
    isMet: () => true,
  },
  {
    // pgBackRest's commit dfb620b0b
    program: 'pgBackRest',
    fixedIn: '2.53',
    effect: "rejects a certificate for an IP address, and the bucket's endpoint is one",
    isMet: ({ storages }) => storages.some(verifiesAddress),
  },
  {
    // pgbackrest/pgbackrest#2655
    program: 'pgBackRest',
    fixedIn: '2.57',
    effect: 'does not repeat a request after HTTP 429, so a backup or a restore can fail if the bucket throttles it',
    isMet: ({ storages }) => storages.some(mayAnswer429),
  },
  {
    // pgbackrest/pgbackrest#2818
    program: 'pgBackRest',
    since: '2.58',
    fixedIn: '2.59.1',
    effect: 'can hang while it writes a backup to a bucket',
    isMet: ({ storages }) => storages.some((storage) => BUCKET_TYPES.includes(typeOf(storage))),
  },
  {
    // PostgreSQL 19 changed both formats in its fourth beta.
    program: 'pgBackRest',
    since: '2.59',
    fixedIn: '2.59.2',
    effect: "cannot read PostgreSQL 19's control file and WAL",
    isMet: ({ storages, major }) => storages.length > 0 && major === 19,
  },
];

function typeOf(storage: Storage): string {
  return storageTypesOf(storage)[0] ?? '';
}

function verifiesAddress(storage: Storage): boolean {
  const store = (['s3', 'azure', 'gcs'] as const).find((type) => type === typeOf(storage));
  return store !== undefined && storage[store].verifiesTls && isIP(storage[store].endpoint?.host ?? '') !== 0;
}

/** Amazon and Azure throttle with HTTP 503, which every version retries. */
function mayAnswer429(storage: Storage): boolean {
  const type = typeOf(storage);
  return type === 'gcs' || (type === 's3' && !/\.amazonaws\.com(\.cn)?$/.test(storage.s3.endpoint?.host ?? ''));
}

/**
 * Describes each fault that the cluster would meet. `versions` has the upstream version of each package, by its name.
 * `patched` has the CVE numbers in the changelog of the installed PgBouncer.
 */
export function knownFaults(
  versions: Readonly<Record<string, string | undefined>>,
  usage: Usage,
  patched: readonly string[] = [],
): readonly string[] {
  return KNOWN_FAULTS.flatMap(({ program, since = '0', fixedIn, cve, effect, isMet }) => {
    if (cve !== undefined && patched.includes(cve)) return [];
    const version = versions[program.toLowerCase()];
    const isAffected = version !== undefined && isAtLeast(version, since) && !isAtLeast(version, fixedIn);
    return isAffected && isMet(usage) ? [`${program} ${version} ${effect} (fixed in ${fixedIn})`] : [];
  });
}
