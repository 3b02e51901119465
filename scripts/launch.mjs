// The entry point of `npm start` and `npm test`. It imports no packages, because they may not be installed yet.
import { fileURLToPath } from 'node:url';
import { checkPlatform } from '../bin/check-platform.cjs';
import { installLog } from './setup/install-log.mjs';
import { judgeNode } from './setup/node-version.mjs';
import { preparePackages } from './setup/packages.mjs';
import { preparePrograms } from './setup/prepare-programs.mjs';
import { SetupError } from './setup/setup-error.mjs';

const root = fileURLToPath(new URL('..', import.meta.url));

const TEST_USAGE = `usage: npm test -- [OPTION...]

  --all          run every test outside the long tier; a test is skipped if its programs are missing
  --yes          install missing programs without asking, through sudo if necessary
  --plain-total  leave the number of skipped tests out of the last line

To run one file, use "npx vitest run FILE".`;

function checkNode() {
  const verdict = judgeNode(process.version);
  if (!verdict.fit) throw new SetupError(verdict.text);
  if (verdict.text !== undefined) console.error(verdict.text);
}

function testPlanFor(args) {
  const unknown = args.find((arg) => !['--all', '--plain-total'].includes(arg));
  if (unknown !== undefined) throw new SetupError(`unknown argument "${unknown}"\n\n${TEST_USAGE}`);
  // Without the two dashes before it, npm takes --all for its own option.
  return args.includes('--all') || process.env.npm_config_all === 'true' ? 'all' : 'test';
}

async function launch([mode, ...given]) {
  const args = given.filter((arg) => arg !== '--yes');
  const wantsHelp = args.includes('--help');
  if (mode === 'test' && wantsHelp) {
    console.log(TEST_USAGE);
    return;
  }
  const plan = mode === 'test' ? testPlanFor(args) : undefined;
  checkNode();
  const log = installLog(root);
  if (!wantsHelp) await preparePrograms(mode, { saysYes: args.length < given.length, log });
  if (mode === 'install') return;
  preparePackages(root, log);
  if (mode === 'start') await (await import('../bin/run-built.cjs')).runBuilt('demo', args);
  if (mode === 'test') process.exitCode = await (await import('./verify.mjs')).verify(plan, args);
}

checkPlatform({ needsLinux: true });
try {
  await launch(process.argv.slice(2));
} catch (error) {
  if (!(error instanceof SetupError)) throw error;
  console.error(error.message);
  if (process.argv[2] === 'test') console.log('0 passed, 1 failed');
  process.exitCode = 1;
}
