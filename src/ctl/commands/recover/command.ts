import { command } from '../../command-definition.ts';
import { collectUrls, JSON_OBJECT, repeated } from '../../shared-options.ts';

export const recoverCommand = command('recover [cluster]', {
  group: 'Repair and maintain',
  summary: 'Show what to do when the cluster has no leader',
  description: 'Show why a cluster has no leader, which member can be promoted, and the command to run',
  examples: ['--plan'],
  similar: ['setup recover', 'restore', 'dump restore'],
  page: 'docs/troubleshoot/failover.md#if-no-leader-is-elected',
  placement: 'reads',
  options: {
    '--plan': 'print the plan without changing anything (required)',
    '--member-url <url>': { ...repeated('the REST API of a member that has no key in etcd'), parse: collectUrls },
    ...JSON_OBJECT,
  },
}).run(async ({ cluster, plan: isPlan = false, json: isJson = false, memberUrl }, session) =>
  (await import('./recover.ts')).recover({ cluster, isPlan, isJson, urls: memberUrl }, session),
);
