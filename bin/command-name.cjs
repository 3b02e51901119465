const { readFileSync, statSync } = require('node:fs');

const TAKES_VALUE = /^(-c|-d|--config-file|--dcs|--dcs-url|--on)$/;
const COMPLETE = /^(-k$|--insecure$|--strict-exit$|--(config-file|dcs|dcs-url|on)=)/;

/** The command that follows kornakctl's global options, or '' if the arguments have any other form. */
function commandName([first = '', ...rest]) {
  if (TAKES_VALUE.test(first)) return commandName(rest.slice(1));
  if (COMPLETE.test(first)) return commandName(rest);
  return /^[a-z][a-z-]{0,30}$/.test(first) ? first : '';
}

/** A guess, which saves starting the small program in vain. The program itself decides what the file is. */
function seemsRemote(args, env) {
  const at = args.findIndex((arg) => arg === '-c' || arg === '--config-file');
  const path = at < 0 ? env.KORNAKCTL_CONFIG_FILE : args[at + 1];
  try {
    const stats = statSync(path);
    // A pipe can be read only once.
    return stats.isFile() && stats.size < 2 ** 20 && /^nodes:/m.test(readFileSync(path, 'latin1'));
  } catch {
    return false;
  }
}

module.exports = { commandName, seemsRemote };
