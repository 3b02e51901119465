// npm's `prepare` script. It runs after `npm ci`, before `npm pack`, and when npm installs Kornak from a git URL.
// In the last two cases the build tools may be missing, so they are installed first.
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { checkPlatform } from '../bin/check-platform.cjs';
import { undoGlobalLink } from './setup/global-git-install.mjs';
import { installBuildTools } from './setup/packages.mjs';
import { SetupError } from './setup/setup-error.mjs';

const root = resolve(import.meta.dirname, '..');
const isInstalled = (name) => existsSync(join(root, 'node_modules', name));

checkPlatform({ needsLinux: false });
try {
  undoGlobalLink(root, process.env);
  if (!['esbuild', 'typescript'].every(isInstalled)) installBuildTools(root);
  await import('./build.mjs');
} catch (error) {
  if (!(error instanceof SetupError)) throw error;
  console.error(error.message);
  process.exitCode = 1;
}
