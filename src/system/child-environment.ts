import type { SystemAccount } from './as-account.ts';

type Environment = Readonly<NodeJS.ProcessEnv>;

/** The agent's own settings, which may hold secrets, and its channel to the service manager. */
const AGENT_ONLY = /^(PATRONI_|KORNAK_|NOTIFY_SOCKET$)/;
/** Variables that would redirect an internal tool or translate its output. */
const AFFECTS_TOOLS =
  /^(LC_|LANGUAGE$|KUBERNETES_|PG_(MALLOC|GRANDPARENT)_|PG(HOST|PORT|DATA|USER|PASS|SERVICE|OPTIONS|APPNAME|SSL|REQUIRE|GSS|KRB|CONNECT|CHANNEL|TARGET|LOADBALANCE|CLIENT|SYSCONF))/;
const LOGIN_VARIABLES = /^(HOME|USER|LOGNAME|MAIL|XDG_RUNTIME_DIR)$/;

/** For our own Node.js processes. With a fixed threshold, glibc returns large blocks to the system when they are freed. */
export const SMALL_MALLOC = { MALLOC_MMAP_THRESHOLD_: '131000' } as const;

/** The environment of a user's program: the agent's own, without the agent's settings. */
export function userEnvironment(own: Environment, runAs: SystemAccount | undefined): NodeJS.ProcessEnv {
  const env = without(own, AGENT_ONLY);
  // Python does the same for Patroni's children (PEP 538). Without it, initdb defaults to SQL_ASCII where no locale is set.
  if (usesCLocale(env)) env['LC_CTYPE'] = 'C.UTF-8';
  if (runAs === undefined) return env;
  // libpq refuses TLS if it cannot search HOME for certificates, so root's HOME must not be inherited.
  const home = runAs.home === undefined ? {} : { HOME: runAs.home };
  return { ...without(env, LOGIN_VARIABLES), USER: runAs.user, LOGNAME: runAs.user, ...home };
}

/** The environment of a program that the agent runs for itself and whose output it may parse. */
export function toolEnvironment(own: Environment, runAs: SystemAccount | undefined): NodeJS.ProcessEnv {
  return { ...without(userEnvironment(own, runAs), AFFECTS_TOOLS), LC_ALL: 'C.UTF-8' };
}

function usesCLocale({ LC_ALL: all = '', LC_CTYPE: type = '', LANG: lang = '' }: Environment): boolean {
  return all === '' && ['', 'C', 'POSIX'].includes(type === '' ? lang : type);
}

function without(env: Environment, names: RegExp): NodeJS.ProcessEnv {
  return Object.fromEntries(Object.entries(env).filter(([name]) => !names.test(name)));
}
