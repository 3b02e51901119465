// A member's alerts die with its feature host. Its agent therefore reports that in etcd, for the other members.
import { type Conditions, eachMember } from '../condition.ts';

export const FEATURE_HOST_CONDITIONS = {
  feature_host_failing: {
    title: 'feature host keeps restarting',
    severity: 'critical',
    about: 'member',
    hint: "read the agent's log on that host, and look at the lines before KN0002",
    detect: eachMember(({ name, key }, { view }) => {
      if (view === undefined || key === undefined) return undefined;
      const reason = key.kornak?.featureHostFailure;
      if (reason === undefined) return [];
      return [
        {
          summary: `the feature host of ${name} keeps restarting (${reason}), which interrupts its backups and alerts`,
        },
      ];
    }),
  },
} satisfies Conditions;
