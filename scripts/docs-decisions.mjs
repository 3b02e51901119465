// Generates docs/internals/decisions.md from the rules.
import { RULES } from '../src/core/decide/rules/priority.ts';

function page() {
  return `# Which rule decides

Rules are evaluated in this order, and the first match decides. \`kornakctl explain\` names the rule behind the last decision. Adjacent rules may share an id.
[The decision table](../../sim/check/decision-table.ts) lists the rules that can apply in each situation. \`npm run generate\` generates this page.

${RULES.map(({ id, title }) => `- \`${id}\` ${title}`).join('\n')}
`;
}

export const DECISION_FILES = { 'docs/internals/decisions.md': page() };
