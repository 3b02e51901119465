// Works around a defect of `npm install --global GIT_URL`.
//
// npm clones the repository and runs a nested `npm install` in the clone to get the build tools. That command inherits
// --global. So it installs nothing in the clone. Instead it moves aside the directory that the outer npm is filling, and puts a
// link to the clone in its place. The clone is deleted at the end, which would leave a dangling link.
import { cpSync, existsSync, lstatSync, mkdirSync, readdirSync, realpathSync, renameSync, unlinkSync } from 'node:fs';
import { join } from 'node:path';

/** Replaces the link to `clone` with the directory that npm moved aside. Does nothing outside of that nested install. */
export function undoGlobalLink(clone, env) {
  // npm sets _PACOTE_NO_PREPARE_ only for the nested install. The link that `npm link` creates must stay.
  if (!('_PACOTE_NO_PREPARE_' in env) || env.npm_config_global_prefix === undefined) return;
  const modules = join(env.npm_config_global_prefix, 'lib/node_modules');
  const target = join(modules, env.npm_package_name);
  const isLink = lstatSync(target, { throwIfNoEntry: false })?.isSymbolicLink() === true;
  if (!isLink || !existsSync(target) || realpathSync(target) !== realpathSync(clone)) return;

  const movedAside = readdirSync(modules).find((name) => isMovedAside(name, env.npm_package_name));
  unlinkSync(target);
  if (movedAside === undefined) mkdirSync(target);
  else renameSync(join(modules, movedAside), target);

  // The outer npm unpacks dependencies in parallel, so some may have gone through the link.
  const strays = join(clone, 'node_modules');
  if (existsSync(strays)) cpSync(strays, join(target, 'node_modules'), { recursive: true });
}

/** npm names it `.NAME-HASH`, with a hash of eight characters. */
function isMovedAside(entry, packageName) {
  const prefix = `.${packageName}-`;
  return entry.startsWith(prefix) && /^[A-Za-z\d]{8}$/.test(entry.slice(prefix.length));
}
