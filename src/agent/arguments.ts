import { parseArgs } from 'node:util';
import { reasonOf } from '../core/basics/thrown.ts';
import { AGENT_ERRORS } from '../errors/agent.ts';
import { WrongUsage } from '../system/refusal.ts';

export type Arguments =
  | { readonly kind: 'help' | 'version' }
  | {
      readonly kind: 'validate';
      readonly paths: readonly string[];
      readonly isStrict: boolean;
      readonly ignoresPorts: boolean;
      readonly prints: boolean;
    }
  /** Generated from a running server unless `isSample` is set. Written to `file`, or to stdout. */
  | {
      readonly kind: 'generate';
      readonly isSample: boolean;
      readonly dsn: string | undefined;
      readonly file: string | undefined;
    }
  | { readonly kind: 'checkUpgrade'; readonly pid: number }
  | { readonly kind: 'run' | 'walPosition'; readonly paths: readonly string[] }
  /** `agentArgs` are the arguments of the child agent. */
  | { readonly kind: 'supervise'; readonly agentArgs: readonly string[] };

const MODES = [
  'supervise',
  'validate-config',
  'check-upgrade',
  'wal-position',
  'generate-sample-config',
  'generate-config',
] as const;

export const usage = `usage: kornak FILE.yml [FILE.yml | DIRECTORY]...
       kornak demo [OPTION]...
       kornak router FILE.yml
       kornak gate --socket PATH --write-port PORT [OPTION]...

Manages one PostgreSQL server and keeps its cluster highly available.
The configuration is a Patroni YAML file. Later files override earlier ones, and
environment variables (PATRONI_*, KORNAK_*) override all files. Without a file,
the configuration is read from PATRONI_CONFIGURATION.

"demo" runs a cluster on this machine, "router" updates the proxies on a machine
without PostgreSQL, and "gate" closes proxy ports that lead nowhere. To install
or manage a cluster, see "kornakctl --help".

  --supervise                 restart the agent when it crashes, for hosts without a
                              service manager: at once, then with a delay of up to
                              30 s; not after a clean stop or a refused start
  --validate-config           check the configuration and exit: 0 valid, 1 invalid
    --strict                  also fail on unknown keys and parameters, and on
                              anything that is not reachable from this host
    --ignore-listen-port, -i  do not check whether the ports are free
    --print, -p               print the merged configuration, with secrets as ***
  --check-upgrade PID         check that this version accepts the configuration of
                              the running agent PID, and exit: 0 yes, 1 no
  --wal-position              print where this member's WAL ends, and exit; PostgreSQL
                              need not run or accept connections
  --generate-sample-config    print a sample configuration, or write it to FILE.yml
  --generate-config           the same, for a PostgreSQL that is running on this host
    --dsn DSN                 superuser connection string for that server; defaults
                              to PGHOST, PGPORT, PGUSER and PGPASSWORD
  --version                   print the version and exit
  --help                      print this help and exit

Signals: TERM and INT stop PostgreSQL and release the leader lock. HUP reloads the
configuration. USR2 exits for an upgrade and leaves PostgreSQL running.
--supervise forwards signals to the agent.
Exit codes: 0 stopped, 1 refused to start, 2 invalid usage, 70 internal error,
75 exited after USR2 and must be started again.
`;

export function readArguments(args: readonly string[]): Arguments {
  const { values, positionals: paths } = parsed(args);
  if (values.help === true) return { kind: 'help' };
  if (values.version === true) return { kind: 'version' };
  const [mode, other] = MODES.filter((each) => values[each] !== undefined);
  if (other !== undefined) throw new WrongUsage(AGENT_ERRORS.conflictingModes({ mode: String(mode), other }));
  const isStrict = values.strict === true;
  const prints = values.print === true;
  if (mode === 'validate-config')
    return { kind: 'validate', paths, isStrict, ignoresPorts: values['ignore-listen-port'] === true, prints };
  // A user who meant to validate must not start an agent by accident.
  if (isStrict || prints) throw new WrongUsage(AGENT_ERRORS.needsValidateConfig());
  if (mode === undefined) return { kind: 'run', paths };
  if (mode === 'check-upgrade') return { kind: 'checkUpgrade', pid: pidFrom(values[mode]) };
  if (mode === 'wal-position') return { kind: 'walPosition', paths };
  // After `--`, a path may begin with a dash.
  if (mode === 'supervise') return { kind: 'supervise', agentArgs: ['--', ...paths] };
  return { kind: 'generate', isSample: mode === 'generate-sample-config', dsn: values.dsn, file: paths[0] };
}

function pidFrom(text = ''): number {
  if (/^[1-9]\d{0,9}$/.test(text)) return Number(text);
  throw new WrongUsage(AGENT_ERRORS.invalidArguments({ detail: '--check-upgrade needs the pid of a running agent' }));
}

function parsed(args: readonly string[]) {
  try {
    return parseArgs({
      args: [...args],
      allowPositionals: true,
      options: {
        'validate-config': { type: 'boolean' },
        'generate-sample-config': { type: 'boolean' },
        'generate-config': { type: 'boolean' },
        'check-upgrade': { type: 'string' },
        'wal-position': { type: 'boolean' },
        dsn: { type: 'string' },
        print: { type: 'boolean', short: 'p' },
        supervise: { type: 'boolean' },
        strict: { type: 'boolean' },
        'ignore-listen-port': { type: 'boolean', short: 'i' },
        version: { type: 'boolean', short: 'v' },
        help: { type: 'boolean', short: 'h' },
      },
    });
  } catch (error) {
    throw new WrongUsage(AGENT_ERRORS.invalidArguments({ detail: reasonOf(error) }));
  }
}
