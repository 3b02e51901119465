// `npm run docs:interfaces`: writes openapi.json and the references of the REST API, its metrics and kornakctl.
import { CONTRACT, HEALTH_CHECK } from '../src/api/contract.ts';
import { OWN_METRICS } from '../src/api/metrics/own-metrics.ts';
import { PATRONI_METRICS } from '../src/api/metrics/patroni-metrics.ts';
import { answersOf, openApiDocument } from '../src/api/openapi/document.ts';
import { ownVersion } from '../src/ctl/own-version.ts';
import { ctlProgram } from '../src/ctl/cli.ts';
import { table, writeOrCheck } from './generated.mjs';

const code = (text) => `\`${text}\``;
const endpoints = [HEALTH_CHECK, ...CONTRACT].map((it) => [
  code(`${it.method} ${it.path}`),
  it.isUnsafe ? 'yes' : '',
  Object.keys(answersOf(it)).join(' '),
  it.doc.replaceAll('|', '\\|'),
]);
const metrics = [...PATRONI_METRICS, ...OWN_METRICS].map(({ name, type, help }) => [code(name), type, help]);

const rest = `# REST API and metrics

Written by ${code('npm run docs:interfaces')}. Bodies and parameters: [openapi.json](../../openapi.json). What guards a request: [Security](../operate/security.md).
${code('HEAD')} and ${code('OPTIONS')} are always health checks, and so is a ${code('GET')} of any path that is not listed.

${table(['request', 'guarded', 'answers', 'what'], endpoints)}

## Metrics

Each has the labels ${code('scope')} and ${code('name')}.

${table(['name', 'type', 'what'], metrics)}
`;

function helpOf(command) {
  const text = command.configureHelp({ helpWidth: 120 }).helpInformation();
  const shown = command.commands.filter((each) => command.createHelp().visibleCommands(command).includes(each));
  const title = [command.parent?.parent && command.parent.name(), command.name()].filter(Boolean).join(' ');
  return [`## ${title}\n\n\`\`\`\n${text}\`\`\`\n`, ...shown.map(helpOf)].join('\n');
}

const ctl = `# Commands

Written by ${code('npm run docs:interfaces')}. The package has the same program as ${code('patronictl')}.

Exit codes: 0 done, 1 an error or a prompt without an answer, 2 wrong usage. Where a member refuses or SQL fails it is 0, as with Patroni, unless
${code('--strict-exit')} is given. With ${code('--json')} a command that acts prints ${code('{"ok", "error", "messages", "requests"}')}.

Completion: ${code('source <(kornakctl completion bash)')}, the same with ${code('zsh')}, or ${code('kornakctl completion fish | source')}.

${helpOf(ctlProgram({}))}`;

writeOrCheck('docs:interfaces', {
  'openapi.json': `${JSON.stringify(openApiDocument(ownVersion()), null, 2)}\n`,
  'docs/reference/rest.md': rest,
  'docs/reference/kornakctl.md': ctl,
});
