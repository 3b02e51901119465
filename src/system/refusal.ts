import { KornakError } from '../errors/kornak-error.ts';

/** Ends the agent's start or a command with exit code 1, before anything has been changed. */
export class Refusal extends KornakError {}

/** The command line is wrong. */
export class WrongUsage extends Refusal {}
