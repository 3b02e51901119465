const TAKES_VALUE = /^(-c|-d|--config-file|--dcs|--dcs-url|--on)$/;
const COMPLETE = /^(-k$|--insecure$|--strict-exit$|--(config-file|dcs|dcs-url|on)=)/;

/** The command that follows kornakctl's global options, or '' if the arguments have any other form. */
function commandName([first = '', ...rest]) {
  if (TAKES_VALUE.test(first)) return commandName(rest.slice(1));
  if (COMPLETE.test(first)) return commandName(rest);
  return /^[a-z][a-z-]{0,30}$/.test(first) ? first : '';
}

module.exports = { commandName };
