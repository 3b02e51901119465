// Generates docs/explain/decisions.md from the rules and the table of decisions.
import { ANYWHERE, DECISION_TABLE } from '../src/core/decide/decision-table.ts';
import { RULES } from '../src/core/decide/rules.ts';

const SERVERS = {
  primary: 'PostgreSQL is a primary',
  standby: 'PostgreSQL is a standby',
  starting: 'PostgreSQL is starting',
  silent: 'PostgreSQL is running but not responding',
  down: 'PostgreSQL is not running',
  empty: 'the data directory is empty',
  unfinished: 'the data directory is incomplete',
  foreign: 'the data directory contains unrelated files',
  unreadable: 'the data directory cannot be read',
};
const LEADS = {
  held: 'this member is the leader',
  named: 'the leader key names this member, but it holds no lease',
  other: 'another member is the leader',
  nobody: 'the cluster has no leader',
  unknown: 'etcd is unreachable',
};

function page() {
  const lines = [
    '# Which rule decides',
    '',
    'Rules are evaluated in the order of the first list, and the first match decides. The second list shows the rules that can apply in',
    'each situation. `kornakctl explain` names the rule behind the last decision.',
    '`npm run generate` generates this page.',
    '',
    '## The rules in their order',
    '',
    ...RULES.map(({ id, title }) => `- \`${id}\` ${title}`),
    '',
    `These rules can apply in any situation, and are not repeated below: ${[...ANYWHERE].join(' ')}.`,
  ];
  for (const [mode, servers] of Object.entries(DECISION_TABLE)) {
    lines.push('', `## Mode: ${mode}`);
    for (const [server, leads] of Object.entries(servers)) {
      lines.push('', `### ${SERVERS[server]}`, '');
      for (const [lead, rules] of Object.entries(leads))
        lines.push(`- ${LEADS[lead]}: ${rules.join(' ') || 'only the rules that apply in any situation'}`);
    }
  }
  return `${lines.join('\n')}\n`;
}

export const DECISION_FILES = { 'docs/explain/decisions.md': page() };
