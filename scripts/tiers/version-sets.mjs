// Gives each long job the machines, etcd, proxies and pgBackRest of Debian 12 or of Debian 13.
import { createHash } from 'node:crypto';

const PREFIX = 'debian-13/';

/** These jobs do not test those programs. */
const INDEPENDENT = /^(sim|removal|property|postgres|tiers)\/|^(upgrade\/recorded-hosts|setup\/stale-checkout)$/;

/** The jobs whose sets are not chosen by their name's hash. */
const FIXED = [
  // The versions behave differently here.
  [
    /^(drivers\/statements|routing\/haproxy(-sessions|-logins|-local-proxy)?|hardware\/damaged-wal|guide\/guide)$/,
    [12, 13],
  ],
  // Debian 13 already has the upgrade's target.
  [/^setup\/(major|debian)-upgrade$/, [12]],
  // These take programs from fixed paths, or install packages that are made for Debian 12.
  [/^(interfaces\/clients|hardware\/watchdog|import\/installed)$|^packaging\/(?!systemd$)/, [12]],
  // These install updates of Debian 12's packages.
  [/^setup\/(package-updates|window)$|^troubles\/window$/, [12]],
  // These always boot Debian 13.
  [/^(disasters\/emptied-bucket|setup\/ubuntu)$/, [13]],
  // The release check updates the last release's hosts on the newer Debian.
  [/^upgrade\/installed-previous$/, [13]],
  // The guest boots the kernel of Debian 12.
  [/^setup\/small-machine$/, [12]],
  // This one preloads the libfaketime of Debian 12.
  [/^years\//, [12]],
  // applications/installed and drivers/power-loss have the other set.
  [/^applications\/vendure$/, [12]],
  // `npm test` runs these with Debian 12's programs.
  [/\/(contract|integration)$/, [13]],
];

/**
 * Depends only on the name, so that a new job moves no other.
 * Debian 13 gets about two jobs in three, because all of `npm test` runs with Debian 12's programs.
 */
const prefers13 = (name) => createHash('sha256').update(name).digest().readUInt32BE() % 3 !== 0;

function setsOf(name, debian) {
  const fixed = FIXED.find(([pattern]) => pattern.test(name))?.[1];
  if (debian !== undefined) return (fixed ?? [debian]).filter((set) => set === debian);
  return fixed ?? [prefers13(name) ? 13 : 12];
}

/** Each set has its own job name, so a pass with one set does not count for the other. */
export const nameWithSet = (name, set) => (set === 13 ? PREFIX + name : name);
export const nameWithoutSet = (name) => name.replace(PREFIX, '');

/** Returns the job once for each of its sets. `debian` is the option --debian. */
export function withVersionSets(job, debian) {
  return (INDEPENDENT.test(job.name) ? [12] : setsOf(job.name, debian)).map((set) => ({
    ...job,
    name: nameWithSet(job.name, set),
    // The caller's environment must not change what the name stands for.
    env: {
      KORNAK_TEST_APPLICATIONS: undefined,
      ...job.env,
      KORNAK_TEST_DEBIAN: String(set),
      KORNAK_TEST_PROGRAMS: undefined,
    },
    command: set === 13 ? ['node', 'dist/lab/debian/with-newer-programs.js', ...job.command] : job.command,
  }));
}
