import type { ClusterView, Member } from '../../../core/model/cluster.ts';
import { sizeText } from '../../../core/model/units.ts';
import { isNeverLeader } from '../../../core/model/tags.ts';

/** One WAL segment of the default size. Less than that is normally replayed within a second. */
const NOTICEABLE_BYTES = 16n * 1024n * 1024n;

/** Both positions come from the same report, so a report that is a few seconds old does not inflate the result. */
function unreplayedBytes({ data: { receiveLsn, replayLsn } }: Member): bigint {
  return receiveLsn === undefined || replayLsn === undefined ? 0n : receiveLsn - replayLsn;
}

function mayBeChosen({ name, data }: Member, { leader, sync }: ClusterView): boolean {
  const isVoter = sync.value.leader === undefined || sync.value.voters.includes(name);
  return name !== leader?.name && isVoter && !isNeverLeader(data.tags);
}

/**
 * A replica replays all the WAL that it has received before it is promoted, and the old primary is already stopped by then.
 * Without a named candidate, warns about every replica that the cluster might choose.
 */
export function replayWarnings(view: ClusterView, candidate: string | undefined): readonly string[] {
  return view.members
    .filter((member) => (candidate === undefined ? mayBeChosen(member, view) : member.name === candidate))
    .filter((member) => unreplayedBytes(member) > NOTICEABLE_BYTES)
    .map(
      (member) =>
        `Warning: ${member.name} has ${sizeText(unreplayedBytes(member))} of WAL left to replay. ` +
        'If it is promoted, the cluster accepts no writes until that is done.\n' +
        '  hint: wait until "kornakctl list" shows no replay lag, or choose another candidate',
    );
}
