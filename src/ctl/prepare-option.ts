import type { CommandContext } from './command-definition.ts';

/** Has the effect of `--no-prepare`. Setup sets it for a whole script. */
export const NO_PREPARE_VARIABLE = 'KORNAK_NO_PREPARE';

/** For a command that may stop the primary. */
export const NO_PREPARE = {
  '--no-prepare': {
    help: 'do not wait for cache warming and checkpoints before the primary stops',
    env: NO_PREPARE_VARIABLE,
  },
} as const;

/** patronictl never waits, because its callers have their own timeouts. */
export function prepares({ prepare }: { readonly prepare: boolean }, { program }: CommandContext): boolean {
  return prepare && program.name() !== 'patronictl';
}
