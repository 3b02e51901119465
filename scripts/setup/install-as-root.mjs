// Installs the programs that its arguments name. It is the only part of `npm start` and `npm test` that runs under sudo.
// apt's output goes to stdout, and a line for each step to stderr.
import { installPrograms } from './debian.mjs';
import { PROGRAMS } from './programs.mjs';
import { SetupError } from './setup-error.mjs';

try {
  installPrograms(PROGRAMS.filter(({ name }) => process.argv.slice(2).includes(name)));
} catch (error) {
  if (!(error instanceof SetupError)) throw error;
  console.error(error.message);
  process.exitCode = 1;
}
