// query and psql have their own -c and -d. After any other command, these are the global options.

const GLOBAL_WITH_VALUE = /^(-c|-d|--config-file|--dcs|--dcs-url|--on)$/;
/** No SQL or backslash command looks like this. */
const YAML_PATH = /^[^\s\\]+\.ya?ml$/;

/** The index of the command if it is psql, or -1. The word can also be a value, as in `connect --driver psql`. */
function psqlIndex(argv: readonly string[]): number {
  const index = argv.findIndex((word, at) => !word.startsWith('-') && !GLOBAL_WITH_VALUE.test(argv[at - 1] ?? ''));
  return argv[index] === 'psql' ? index : -1;
}

/** Whether the global options count only before the command. */
export function hasOwnLetters(argv: readonly string[]): boolean {
  return argv.includes('query') || psqlIndex(argv) >= 0;
}

/** Moves `-c cluster.yml` and `--on NODE` in front of psql, so that they work where they do with other commands. */
export function withGlobalsFirst(argv: readonly string[]): readonly string[] {
  const command = psqlIndex(argv);
  const at = argv.findIndex((word, index) => {
    const value = argv[index + 1];
    if (index <= command || value === undefined) return false;
    return word === '--on' || word === '--config-file' || (word === '-c' && YAML_PATH.test(value));
  });
  return command < 0 || at < 0 ? argv : withGlobalsFirst([...argv.slice(at, at + 2), ...argv.toSpliced(at, 2)]);
}
