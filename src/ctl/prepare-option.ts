import { type Command, Option } from 'commander';

/** Has the effect of `--no-prepare`. Setup uses it, because an older kornakctl would refuse that option. */
export const NO_PREPARE_VARIABLE = 'KORNAK_NO_PREPARE';

export interface PrepareFlag {
  readonly prepare?: boolean;
}

/** For a command that may stop the primary. */
export function noPrepareOption(): Option {
  return new Option('--no-prepare', 'do not wait for cache warming and checkpoints before the primary stops').env(
    NO_PREPARE_VARIABLE,
  );
}

/** patronictl never waits, because its callers have their own timeouts. */
export function prepares(program: Command, { prepare }: PrepareFlag): boolean {
  return prepare !== false && program.name() !== 'patronictl';
}
