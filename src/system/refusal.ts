/**
 * Ends the agent's start or a command with exit code 1, before anything has been changed.
 * The message is shown to the user as it is, so it names the cause and the fix.
 */
export class Refusal extends Error {}

/** The command line is wrong. */
export class WrongUsage extends Refusal {}
