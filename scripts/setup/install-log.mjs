// The log that takes the output of apt, npm and the build, so that the terminal shows one line for each step.
import { mkdirSync, openSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { SetupError } from './setup-error.mjs';

const TAIL_LINES = 20;

function create(path) {
  try {
    mkdirSync(dirname(path), { recursive: true });
    const fd = openSync(path, 'w');
    console.error(`The installation's log is ${path}`);
    return fd;
  } catch (error) {
    throw new SetupError(`Cannot write ${path} (${error.code}). Use a clone that belongs to your account.`);
  }
}

/** The file is created on first use, so a run that installs nothing keeps the last log. */
export function installLog(root) {
  const path = join(root, 'build/install.log');
  let fd;
  return {
    open: () => (fd ??= create(path)),
    failure(what) {
      const tail = readFileSync(path, 'utf8').trimEnd().split('\n').slice(-TAIL_LINES).join('\n  ');
      return new SetupError(tail === '' ? `${what} failed.` : `${what} failed. ${path} ends with:\n  ${tail}`);
    },
  };
}
