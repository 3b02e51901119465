import { callFeature } from '../../../client/feature-client.ts';
import { shellQuote } from '../../../system/shell-quote.ts';
import { runOperation } from '../../backup/cli/operations.ts';
import { leaderOf } from '../../backup/cli/shared.ts';
import type { BackupStatus, BackupType } from '../../backup/status.ts';
import { type ActionDefinition, succeed } from './definition.ts';

const TYPES = {
  full: { name: 'Full backup', content: 'the whole database' },
  diff: { name: 'Differential backup', content: 'the files that changed since the last full backup' },
  incr: { name: 'Incremental backup', content: 'the files that changed since the last backup' },
} as const;

export function backupAction(cluster: string, type: BackupType): ActionDefinition {
  return {
    title: TYPES[type].name,
    command: `kornakctl backup create ${shellQuote(cluster)} --type ${type}`,
    resource: 'backup',
    async plan(_, session) {
      const status = await callFeature<BackupStatus>(session, await leaderOf(cluster, session), {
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
    run: (session) => succeed(runOperation('create', { cluster, type, wait: true }, session), session),
  };
}
