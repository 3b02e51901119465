import { parseArgs } from 'node:util';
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
  /** From a running server, unless it is a sample; to `file`, or to stdout. */
  | {
      readonly kind: 'generate';
      readonly isSample: boolean;
      readonly dsn: string | undefined;
      readonly file: string | undefined;
    }
  | { readonly kind: 'run'; readonly paths: readonly string[] }
  /** `agentArgs`: those of the agent that is run as a child. */
  | { readonly kind: 'supervise'; readonly agentArgs: readonly string[] };

const MODES = ['supervise', 'validate-config', 'generate-sample-config', 'generate-config'] as const;

export const usage = `usage: kornak FILE.yml [FILE.yml | DIRECTORY]...

Runs beside one PostgreSQL and keeps it highly available. The configuration is a Patroni YAML file; files named later go
before earlier ones, and the environment (PATRONI_*, KORNAK_*) before all. Without a file: PATRONI_CONFIGURATION.

  --supervise                 for hosts without a service manager: start the agent again when it crashes, at once and then
                              less and less often (at most 30 s apart); not when it was stopped or refused to start
  --validate-config           say what is wrong with the configuration and exit: 0 nothing, 1 an error
  --strict                    with it: unknown keys and parameters, and what cannot be reached from here, are errors too
  --ignore-listen-port, -i    with it: do not look whether the ports are free
  --print, -p                 with it: print what files and environment come to, secrets as ***
  --generate-sample-config    print a configuration to begin with, or write it to FILE.yml
  --generate-config           the same for a PostgreSQL that runs on this machine
  --dsn DSN                   with it: how to reach that one as a superuser; else by PGHOST, PGPORT, PGUSER and PGPASSWORD
  --version                   print the version and exit
  --help                      print this and exit

Signals: TERM and INT stop PostgreSQL and hand leadership over, HUP reads the configuration again; with --supervise they go
on to the agent.
Exit codes: 0 stopped, 1 refused to start, 2 wrong usage, 70 an invariant broke.
`;

export function readArguments(args: readonly string[]): Arguments {
  const { values, positionals: paths } = parsed(args);
  if (values.help === true) return { kind: 'help' };
  if (values.version === true) return { kind: 'version' };
  const [mode, other] = MODES.filter((each) => values[each] === true);
  if (other !== undefined)
    throw new WrongUsage(`--${mode} and --${other} do not go together: give one of them.\n\n${usage}`);
  const isStrict = values.strict === true;
  const prints = values.print === true;
  if (mode === 'validate-config')
    return { kind: 'validate', paths, isStrict, ignoresPorts: values['ignore-listen-port'] === true, prints };
  // Whoever only wanted to look must not get an agent that runs.
  if (isStrict || prints) throw new WrongUsage(`--strict and --print go with --validate-config.\n\n${usage}`);
  if (mode === undefined) return { kind: 'run', paths };
  // Behind `--` a path may begin with a dash.
  if (mode === 'supervise') return { kind: 'supervise', agentArgs: ['--', ...paths] };
  return { kind: 'generate', isSample: mode === 'generate-sample-config', dsn: values.dsn, file: paths[0] };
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
    throw new WrongUsage(`${error instanceof Error ? error.message : String(error)}\n\n${usage}`);
  }
}
