// A move to another release of the operating system that has begun, and its next step.
import { compareVersions } from '../../../core/basics/version-order.ts';
import { needsReindex } from '../../../core/model/fitness.ts';
import { type Conditions, type Fix, type Symptoms, wholeCluster } from '../condition.ts';
import { ctl } from '../fixes.ts';
import { leaderOf, type MemberSnapshot, type Snapshot } from '../snapshot.ts';
import { isNeverLeader } from '../../../core/model/tags.ts';

const PAGE = 'docs/operate/debian-upgrade.md';

export const RELEASE_CONDITIONS = {
  release_mismatch: {
    title: 'operating system releases differ',
    severity: 'warning',
    about: 'cluster',
    quiet: 'advice',
    hint: `upgrade the other hosts one at a time, as ${PAGE} describes`,
    detect: wholeCluster(mixedReleases),
  },
} satisfies Conditions;

/** Replaces the advice to run `setup update`, which finds no common versions on two releases. */
export function whileMixed(snapshot: Snapshot): Fix {
  if (laggingMembers(snapshot).length === 0 && laggingEtcd(snapshot).length === 0) return {};
  return { fix: `First bring all hosts to one release of the operating system, as ${PAGE} describes.`, commands: [] };
}

function mixedReleases(snapshot: Snapshot): Symptoms {
  const summary = 'the hosts run different releases of the operating system';
  const lagging = laggingMembers(snapshot);
  if (lagging.length > 0) {
    const evidence = snapshot.members.map((each) => `${each.name} runs ${releaseOf(each) ?? 'an unknown release'}`);
    return [{ summary, evidence, ...nextStep(snapshot, lagging) }];
  }
  return laggingEtcd(snapshot)
    .slice(0, 1)
    .map((url) => ({
      summary: "the hosts run different releases of etcd, which come with the operating system's",
      fix: `Upgrade and reboot the host of ${url} next, as ${PAGE} describes.`,
    }));
}

function nextStep(snapshot: Snapshot, lagging: readonly MemberSnapshot[]): Fix {
  const { members, cluster } = snapshot;
  const leader = leaderOf(snapshot);
  const unready = members.find((each) => each.key?.state !== 'running' || releaseOf(each) === undefined);
  if (leader === undefined || unready !== undefined)
    return { fix: `Upgrade no other host until ${unready?.name ?? 'a primary'} is running.` };
  if (members.some(({ name, key }) => name === leader && needsReindex(key)))
    return { fix: `Wait until ${leader} has rebuilt the indexes.` };
  const next = lagging.find(({ name }) => name !== leader);
  const upgraded = members.filter((each) => !lagging.includes(each) && !isNeverLeader(each.key?.tags));
  const candidate = upgraded.find(({ name }) => snapshot.view?.sync.value.voters.includes(name)) ?? upgraded[0];
  if (next !== undefined || candidate === undefined)
    return { fix: `Upgrade ${next?.name ?? leader} next, as ${PAGE} describes.` };
  return {
    fix: `Switch over to ${candidate.name}, and then upgrade ${leader}.${outageOn(candidate)}`,
    commands: [ctl('switchover', cluster, '--candidate', candidate.name)],
  };
}

function outageOn({ name, key }: MemberSnapshot): string {
  return needsReindex(key) ? ` Applications are rejected until ${name} has rebuilt the indexes on text.` : '';
}

function releaseOf({ inspection }: MemberSnapshot): string | undefined {
  return inspection?.platform.distribution ?? undefined;
}

/** Only for Debian and Ubuntu. Other distributions change their version with every minor release. */
function laggingMembers({ members }: Snapshot): readonly MemberSnapshot[] {
  return ['debian ', 'ubuntu '].flatMap((prefix) =>
    olderOf(members, (each) => (releaseOf(each)?.startsWith(prefix) ? releaseOf(each) : undefined)),
  );
}

/** A host without an agent shows its release only through etcd. */
function laggingEtcd({ etcd, hasSetupEtcd }: Snapshot): readonly string[] {
  const endpoints = hasSetupEtcd === true ? (etcd?.endpoints ?? []) : [];
  return olderOf(endpoints, ({ version }) => version?.split('.', 2).join('.')).map(({ url }) => url);
}

function olderOf<T>(all: readonly T[], versionOf: (each: T) => string | undefined): readonly T[] {
  const versions = all.flatMap((each) => versionOf(each) ?? []);
  const newest = versions.toSorted(compareVersions).at(-1);
  return all.filter((each) => (versionOf(each) ?? newest) !== newest);
}
