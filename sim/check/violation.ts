/** A violated invariant. It ends the run. */
export class Violation extends Error {
  readonly invariant: string;

  constructor(invariant: string, text: string) {
    super(`${invariant}: ${text}`);
    this.invariant = invariant;
  }
}

const RISKS = { 'second primary': ['I1', 'I4', 'I5'], 'lost commit': ['I2', 'I3', 'I6', 'I7', 'I11', 'I13'] };

/** The message, with the mark that blocks a release if the invariant prevents a second primary or a lost commit. */
export function reportOf({ invariant, message }: Violation): string {
  const risk = Object.entries(RISKS).find(([, invariants]) => invariants.includes(invariant))?.[0];
  return risk === undefined ? message : `SAFETY VIOLATION (${risk}): ${message}`;
}
