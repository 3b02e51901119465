import type { Member } from '../../../core/model/cluster.ts';
import type { TaskRecord } from '../../../core/model/task.ts';
import { callFeature, followTask } from '../../../ctl/feature-client.ts';
import { CTL_ERRORS } from '../../../errors/ctl.ts';
import { Refusal } from '../../../system/refusal.ts';
import type { BackupStatus, BackupType } from '../../backup/status.ts';
import { type ActionDefinition, type ActionSession, memberNamed, shellWord } from './definition.ts';

const TYPES = {
  full: { name: 'Full backup', content: 'the whole database' },
  diff: { name: 'Differential backup', content: 'the files that changed since the last full backup' },
  incr: { name: 'Incremental backup', content: 'the files that changed since the last backup' },
} as const;

async function leaderOf({ dcs, scope }: ActionSession): Promise<Member> {
  const { view } = await dcs.read(scope);
  const leader = memberNamed(view, view.leader?.name);
  if (leader === undefined) throw new Refusal(CTL_ERRORS.noLeader());
  return leader;
}

export function backupAction(cluster: string, type: BackupType): ActionDefinition {
  return {
    title: TYPES[type].name,
    command: `kornakctl backup create ${shellWord(cluster)} --type ${type}`,
    resource: 'backup',
    async plan(_, session) {
      const status = await callFeature<BackupStatus>(session, await leaderOf(session), {
        feature: 'backup',
        path: '/status',
      });
      const { listing, running, problems } = status;
      return {
        steps: [
          `Copy ${TYPES[type].content} to ${listing?.repository ?? 'the repository'}. The cluster stays online.`,
          'Wait until the WAL that the backup needs is in the archive.',
          'Remove the backups that are beyond the retention.',
        ],
        warnings: [
          ...(running === null ? [] : [`A ${running.kind} is running on ${running.member}.`]),
          ...problems.map(({ message }) => message),
        ],
      };
    },
    async run(session) {
      const leader = await leaderOf(session);
      const task = await callFeature<TaskRecord>(session, leader, {
        feature: 'backup',
        method: 'POST',
        path: '/backups',
        body: { type },
      });
      await followTask(session, leader, 'backup', task);
    },
  };
}
