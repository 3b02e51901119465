/** A prerequisite is missing. The message is printed without a stack trace. */
export class SetupError extends Error {}
