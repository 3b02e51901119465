// Generates docs/reference/errors.md from the error catalog.
import { ERROR_AREAS } from '../src/errors/catalog.ts';
import { REPOSITORY_WORDS } from '../src/errors/features/repository-error.ts';
import { fill } from '../src/errors/problem.ts';
import { SETUP_HINTS } from '../src/errors/setup-hints.ts';
import { table } from './generated.mjs';

const cell = (text) =>
  fill(text, REPOSITORY_WORDS.first)
    .replaceAll(/\{(\w+)\}/g, (_, name) => name.replaceAll(/[A-Z]/g, '_$&').toUpperCase())
    .replaceAll(/[|<*]/g, '\\$&')
    .replaceAll('\n', ' ');

function hintText(hint, advice = 'follow the hint that is printed with the error') {
  return /^\{\w+\}$/.test(hint) ? `depends on the cause; ${advice}` : hint;
}

/** The introduction says this once. */
const THEN_APPLY = /(?<=in the cluster file), and run "kornakctl setup apply cluster\.yml"/;
const setupText = (code) => (code in SETUP_HINTS ? `. With setup: ${SETUP_HINTS[code].replace(THEN_APPLY, '')}` : '');

function section({ title, errors }) {
  const templates = Object.values(errors).map(({ template }) => template);
  const rows = templates
    .toSorted((a, b) => a.code.localeCompare(b.code))
    .map(({ code, message, hint, advice }) => [
      `\`${code}\``,
      cell(message),
      cell(hintText(hint, advice) + setupText(code)),
    ]);
  return `## ${title}\n\n${table(['Code', 'Message', 'Hint'], rows)}\n`;
}

const INTRO = `# Error codes

Every error has a stable code. It appears in the output of \`kornakctl\` and \`kornak\`, as \`code\` in the log, and as a field in
Kornak's own JSON. Scripts should test the code, because the wording can change. Words in capitals stand for values.
A host that \`kornakctl setup\` manages prints the hint that follows "With setup". After a change in the cluster file, run \`kornakctl setup apply cluster.yml\`.
\`npm run generate\` generates this page.
`;

export const ERROR_FILES = { 'docs/reference/errors.md': [INTRO, ...ERROR_AREAS.map(section)].join('\n') };
