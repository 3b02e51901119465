import { SETUP_ERRORS } from '../../errors/features/setup.ts';
import { Refusal } from '../../system/refusal.ts';

export class InvalidClusterFile extends Refusal {
  readonly mistakes: readonly string[];

  constructor(path: string, mistakes: readonly string[]) {
    super(SETUP_ERRORS.invalidClusterFile({ path, detail: mistakes.map((each) => `\n  ${each}`).join('') }));
    this.mistakes = mistakes;
  }
}
