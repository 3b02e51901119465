// How a command of kornakctl is declared. src/cli builds the parser, the help and the forwarding over SSH from this.
import type { Command } from 'commander';
import type { Arguments, Flags, Options, PathUse, Placement } from './option-types.ts';
import type { Session } from './session.ts';
import type { Terminal } from './terminal/terminal.ts';

export interface GlobalOptions {
  readonly configFile?: string;
  /** With a cluster file: the node that runs the command. */
  readonly on?: string;
  readonly dcsUrl?: string;
  /** patronictl's other name for `dcsUrl`. */
  readonly dcs?: string;
  readonly insecure?: boolean;
  readonly strictExit?: boolean;
}

export interface ProgramParts {
  readonly terminal: Terminal;
  readonly ownVersion: () => string;
  readonly open: (options: GlobalOptions) => Promise<Session>;
  /** Called before the command runs if `--json` asks for a report of its outcome. */
  readonly onReport?: () => void;
  /** Called with the exit code of the command that ran. */
  readonly done: (exitCode: number) => void;
}

export interface CommandContext extends Pick<ProgramParts, 'terminal' | 'ownVersion'> {
  readonly globals: GlobalOptions;
  readonly open: () => Promise<Session>;
  readonly program: Command;
  readonly command: Command;
}

/** Where a top-level command is listed. Its subcommands have the same page, unless they name their own. */
interface Listing {
  readonly group:
    | 'Everyday commands'
    | 'Back up and restore'
    | 'Watch and investigate'
    | 'Repair and maintain'
    | 'Configure'
    | 'Access and proxies'
    | 'Install and upgrade';
  readonly page: `docs/${string}`;
}

interface Described extends Partial<Listing> {
  /** One line for lists of commands. */
  readonly summary: string;
  /** Replaces the summary in the command's own help. */
  readonly description?: string;
  /** The commands that people confuse with this one, such as "setup recover". */
  readonly similar?: readonly string[];
  /** The global options have no effect on it or its subcommands, so the help omits them. */
  readonly ignoresGlobals?: true;
  /** For what only Commander's own hooks can do. */
  readonly configure?: (command: Command, parts: ProgramParts) => void;
}

interface Runnable<Declared, Input> extends Described {
  /** What can be lost and under which condition, and how to get it back. Line breaks are not kept. */
  readonly caution?: { readonly loss: string; readonly wayBack: string };
  /** It deletes or replaces something, although it has no caution. It is not suggested for other words. */
  readonly isDestructive?: true;
  /** The arguments of each example. */
  readonly examples: readonly string[];
  readonly placement: Placement;
  /** The caller's environment variables that it also gets on a node. */
  readonly environment?: readonly string[];
  /** Monitoring systems read its exit code, so a failure to reach a node is thrown from `open` for it to report. */
  readonly reportsUnreachable?: true;
  /** Another program writes its output, so it has no `--json`. */
  readonly hasForeignOutput?: true;
  readonly isHidden?: true;
  /** It runs if its group is given without a subcommand. */
  readonly isDefault?: true;
  /** Replaces the generated usage line. */
  readonly usage?: string;
  readonly arguments?: Readonly<Record<string, { readonly help?: string; readonly path?: PathUse }>>;
  readonly options?: Declared;
  /** Says what is wrong with a combination of options, if anything. */
  readonly usageError?: (input: Input) => string | false;
}

export type Declaration = Described & Partial<Runnable<Options, never>>;

/** Undefined if another command has run in its place, and has reported the exit code. */
type ExitCode = Promise<number | undefined>;

export interface CommandDefinition<Usage = string, Declared = Options> {
  readonly usage: Usage;
  readonly declaration: Declaration & { readonly options?: Declared };
  readonly subcommands?: readonly CommandDefinition[];
  readonly action?: (input: never, context: CommandContext) => ExitCode;
}

/** The options that a command's action receives. */
export type FlagsOf<Defined extends CommandDefinition> =
  Defined extends CommandDefinition<string, infer Declared> ? Flags<Declared> : never;
/** Its options and its arguments. */
export type InputOf<Defined extends CommandDefinition> = FlagsOf<Defined> & Arguments<Defined['usage']>;

/**
 * An action loads the command's logic with `import()`, because loading the libraries of all commands takes longer than
 * running most of them. It is no part of the declaration, so that the logic can use `InputOf` without a circular type.
 */
interface WithoutAction<Input, Defined> {
  run(action: (input: Input, session: Session, context: CommandContext) => ExitCode): Defined;
  runWithoutSession(action: (input: Input, context: CommandContext) => ExitCode): Defined;
}

// oxlint-disable-next-line typescript/no-generated-empty-object-type -- A command without options has no flags.
type Define<Required> = <Usage extends string, const Declared extends Options = Record<never, never>>(
  usage: Usage,
  declaration: Runnable<Declared, NoInfer<Flags<Declared> & Arguments<Usage>>> & Required,
) => WithoutAction<Flags<Declared> & Arguments<Usage>, CommandDefinition<Usage, Declared>>;

export const subcommand: Define<unknown> = (usage, declaration) => ({
  run: (action) => ({
    usage,
    declaration,
    action: async (input, context) => action(input, await context.open(), context),
  }),
  runWithoutSession: (action) => ({ usage, declaration, action }),
});

/** Declares a top-level command. List it in src/cli/commands.ts. */
export const command: Define<Listing> = (usage, declaration) => subcommand(usage, declaration);

/** Declares a top-level command that only has subcommands. List it in src/cli/commands.ts. */
export function commandGroup(
  usage: string,
  { subcommands, ...declaration }: Described & Listing & { readonly subcommands: readonly CommandDefinition[] },
): CommandDefinition {
  return { usage, declaration, subcommands };
}
