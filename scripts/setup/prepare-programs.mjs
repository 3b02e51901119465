// Installs the programs that `npm start` or `npm test` lacks, after one question.
import { spawnSync } from 'node:child_process';
import { createInterface } from 'node:readline/promises';
import { fileURLToPath } from 'node:url';
import { deafToInterrupts, isDebianLike } from './debian.mjs';
import { hasProgram, missingPrograms } from './programs.mjs';
import { SetupError } from './setup-error.mjs';

const INSTALLER = fileURLToPath(new URL('install-as-root.mjs', import.meta.url));

const hasTerminal = () => process.stdin.isTTY && process.stderr.isTTY;
const isRoot = () => process.getuid() === 0;
const listOf = (missing) => ['These programs are not installed:', ...missing.map(({ title }) => title)].join('\n  ');

async function agrees() {
  const terminal = createInterface({ input: process.stdin, output: process.stderr });
  const closed = new Promise((resolve) => terminal.once('close', () => resolve('no')));
  const question = `Install them with ${isRoot() ? '' : 'sudo and '}apt-get? No service is started. [Y/n] `;
  // Newer versions of Node.js reject the question after Ctrl-C or Ctrl-D.
  const answer = await Promise.race([terminal.question(question).catch(() => 'no'), closed]);
  terminal.close();
  return /^(y|yes)?$/i.test(answer.trim());
}

/** Returns what the user has to do if this script cannot install packages, or may not. */
function obstacle(mode, installer, saysYes) {
  if (!isDebianLike()) return 'Install them, put them on PATH, and run this command again.';
  if (isRoot()) return undefined;
  if (!hasProgram('sudo'))
    return `There is no sudo. Install them as root, and run this command again:\n  ${installer.join(' ')}`;
  if (saysYes || hasTerminal()) return undefined;
  const retry = mode === 'install' ? 'add --yes' : `run "npm ${mode} -- --yes"`;
  return `There is no terminal to ask for permission. To install them with sudo, ${retry}.`;
}

function runAsRoot(installer, log) {
  const sudo = hasTerminal() ? ['sudo'] : ['sudo', '--non-interactive'];
  const [command, ...args] = isRoot() ? installer : [...sudo, ...installer];
  const { status } = deafToInterrupts(() => spawnSync(command, args, { stdio: ['inherit', log.open(), 'inherit'] }));
  return status;
}

/** An optional program is installed together with a required one, or with --yes, so it never causes a question by itself. */
export async function preparePrograms(mode, { saysYes, log }) {
  const missing = missingPrograms(mode);
  if (missing.length === 0) return;
  const installer = [process.execPath, INSTALLER, ...missing.map(({ name }) => name)];
  const advice = obstacle(mode, installer, saysYes);
  const canDoWithout = missing.every(({ isOptional }) => isOptional);
  if (canDoWithout && (advice !== undefined || !saysYes)) return;
  console.error(listOf(missing));
  if (advice !== undefined) throw new SetupError(advice);
  if (!saysYes && hasTerminal() && !(await agrees())) throw new SetupError('Nothing was installed.');
  const status = runAsRoot(installer, log);
  if (status !== 0 || missingPrograms(mode).length > 0) throw log.failure('The installation');
}
