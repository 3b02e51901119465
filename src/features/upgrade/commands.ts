import { command, type FlagsOf } from '../../ctl/command-definition.ts';
import { FORCE } from '../../ctl/shared-options.ts';

/** `setup apply` passes these on. */
export const UPGRADE_CHOICES = {
  '--keep <member>': 'leave this replica stopped on the old version, as a way back from the upgrade',
  '--reindex-first': {
    help: 'rebuild the indexes that the upgrade affects before clients resume, even if that takes longer than they wait',
    conflicts: ['reindexLater'],
  },
  '--reindex-later': 'rebuild those indexes after clients have resumed, and accept wrong answers until then',
  '--accept-stale': 'accept the affected objects that the upgrade cannot rebuild, such as tsvector columns',
  '--disable-subscriptions': 'accept that subscriptions stay disabled after an upgrade from a version before 17',
};

export const upgradeCommand = command('upgrade [cluster]', {
  group: 'Install and upgrade',
  summary: 'Upgrade to a newer major version; stops the cluster',
  description: 'Upgrade the cluster to a newer major version of PostgreSQL',
  caution: {
    loss: '--undo discards every commit since the upgrade. --finish deletes the data of the old version.',
    wayBack: `Upgrade with --keep, so that --undo works until you run --finish. Otherwise, only "kornakctl restore"
      with an earlier backup returns to the old version.`,
  },
  examples: ['--to 18 --rehearse', '--to 18 --keep pg3'],
  similar: ['setup update'],
  page: 'docs/operate/major-upgrade.md',
  placement: 'changes',
  options: {
    '--to <version>': 'new major version, such as 18',
    '--bin-dir <dir>': { help: "directory of the new version's programs on every member", path: 'text' },
    ...UPGRADE_CHOICES,
    '--allow-unknown-version': 'accept a major version with which this Kornak has not been tested',
    '--dry-run': 'check every member, show the plan and stop',
    '--rehearse': 'like --dry-run, and upgrade a copy of the schema to predict the wait',
    '--resume': 'wait for a running or interrupted upgrade, and show its outcome',
    '--undo': "return to the kept member's data, and discard every commit since the upgrade",
    '--finish': 'remove the old files, and clone the kept member',
    ...FORCE,
    '--json': 'print the plan and the result as a JSON object',
  },
}).run(async ({ cluster, ...flags }, session) => (await import('./cli/upgrade.ts')).upgrade(cluster, flags, session));

export type UpgradeFlags = FlagsOf<typeof upgradeCommand>;
