// The channels that notifications are sent to.
import { type Conditions, wholeCluster } from '../condition.ts';
import { bySetup, ctl } from '../fixes.ts';
import { inspected } from '../snapshot.ts';

export const CHANNEL_CONDITIONS = {
  channel_failing: {
    title: 'notification channel failing',
    severity: 'warning',
    about: 'cluster',
    isNeverHeld: true,
    hint: 'correct the address or the credentials of the channel, and run "kornakctl alerts test"',
    detect: wholeCluster(({ failingChannels, cluster }) =>
      failingChannels
        ?.filter(({ id }, index) => failingChannels.findIndex((other) => other.id === id) === index)
        .map(({ name, since, error }) => ({
          summary: `channel ${name} does not accept notifications: ${error}`,
          evidence: [`every attempt since ${since} has failed`],
          fix: 'Correct its address or its credentials, or remove it. Then send a test notification.',
          commands: [ctl('alerts', 'test', '--cluster', cluster)],
        })),
    ),
  },
  warnings_not_sent: {
    title: 'warnings reach nobody',
    severity: 'info',
    about: 'cluster',
    quiet: 'note',
    hint: 'set min_severity to warning on an item of kornak.alerts.channels in the file of every member, or add a channel for warnings',
    detect: wholeCluster((snapshot) => {
      const senders = inspected(snapshot).filter(({ alert_channels: count }) => count > 0);
      if (senders.length === 0 || senders.some((each) => each.sends_only_critical !== true)) return [];
      const summary = 'no alert channel takes warnings, so a lost machine or a filling disk notifies nobody';
      const fix = 'Set "min_severity: warning" on an item of alerts.channels, or add a channel for warnings.';
      return [{ summary, ...bySetup(snapshot, fix) }];
    }),
  },
} satisfies Conditions;
