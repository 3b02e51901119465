// Waits for members that are testing a change of settings. Only afterwards does a member know whether it needs a restart.
import type { ClusterView, Member } from '../../core/model/cluster.ts';
import type { Client, Observer } from '../client.ts';
import { probeMember } from '../members/probe.ts';
import { memberNames, tryRead } from '../read-cluster.ts';

/** A member may wait a minute for another member's test before it begins its own. */
const SETTINGS_TEST_MS = 120_000;
const PACE_MS = 500;
const PROBE_MS = 2_000;

interface TestedMembers {
  readonly view: ClusterView;
  /** The chosen members, with their current pending restarts. */
  readonly members: readonly Member[];
  /** Those that were still testing at the deadline, or that left the cluster before they had finished. */
  readonly untested: readonly Member[];
}

/** Returns at once if no member is testing. Patroni tests nothing. */
export async function awaitSettingsTests(
  cluster: string,
  start: { readonly view: ClusterView; readonly chosen: readonly Member[] },
  client: Client,
  observer: Observer,
): Promise<TestedMembers> {
  const nowMs = (): number => observer.now().getTime();
  const endMs = nowMs() + SETTINGS_TEST_MS;
  const revision = start.view.config.revision;
  let { view, chosen: members } = start;
  for (;;) {
    const looks = await Promise.all(members.map((member) => look(member, view, revision, client)));
    members = looks.map(({ member }) => member);
    const testing = looks.filter(({ isTesting }) => isTesting);
    const isWaiting = testing.some(({ isPresent }) => isPresent);
    const untested = testing.map(({ member }) => member);
    if (!isWaiting || nowMs() >= endMs) {
      observer.progress(undefined);
      return { view, members, untested };
    }
    observer.progress(`waiting for ${memberNames(untested)} to test the changed settings`);
    await observer.sleep(PACE_MS);
    const reading = await tryRead(cluster, client);
    if ('view' in reading) view = reading.view;
  }
}

async function look(before: Member, view: ClusterView, revision: number, client: Client) {
  const current = view.members.find(({ name }) => name === before.name);
  const member = current ?? before;
  const { settings } = member.data.kornak ?? {};
  const { status } = current && settings ? await probeMember(member, client, { budgetMs: PROBE_MS }) : {};
  // The member's answer is more recent than its key.
  const isPending = status?.pendingRestart !== undefined;
  return {
    member: isPending ? { ...member, data: { ...member.data, pendingRestart: true as const } } : member,
    isPresent: current !== undefined,
    isTesting: (settings?.revision ?? revision) < revision || status?.isTestingSettings === true,
  };
}
