// Writes what the catalog knows into each entry of the runbook: its severity, its first step, and the alerts that cover it.
import { readFileSync } from 'node:fs';
import { CONDITIONS, isConditionName } from '../src/features/health/catalog.ts';
import { sentence } from '../src/features/health/fixes.ts';

const PAGE = 'docs/troubleshoot/runbook.md';
const SEVERITY = /^(Critical|Warning|Info)(, without a notification)?\.\s/;
const GENERATED = /^(\*\*First step:\*\*|If it lasts or does harm,)/;

function completed(name, body) {
  const { severity, quiet, hint, coveredBy = [] } = CONDITIONS[name];
  const [meaning, ...rest] = body
    .trim()
    .split('\n\n')
    .filter((paragraph) => !GENERATED.test(paragraph));
  const afterRisk = 1 + rest.findIndex((paragraph) => paragraph.startsWith('**Data at risk:**'));
  const alerts = coveredBy.map((alert) => `[${alert}](#${alert})`).join(' or ');
  return [
    `${sentence(quiet ? `${severity}, without a notification` : severity)} ${meaning.replace(SEVERITY, '')}`,
    ...rest.slice(0, afterRisk),
    `**First step:** ${sentence(hint).replaceAll('"', '`')}`,
    ...rest.slice(afterRisk),
    ...(alerts === '' ? [] : [`If it lasts or does harm, ${alerts} notifies.`]),
  ].join('\n\n');
}

function page() {
  const parts = readFileSync(new URL(`../${PAGE}`, import.meta.url), 'utf8').split(/^(?=###? )/m);
  const written = parts.map((part) => {
    const [, name = '', body] = /^### (\w+)\n(.*)$/s.exec(part) ?? [];
    return isConditionName(name) ? `### ${name}\n\n${completed(name, body)}` : part.trim();
  });
  return `${written.join('\n\n')}\n`;
}

export const RUNBOOK_FILES = { [PAGE]: page() };
