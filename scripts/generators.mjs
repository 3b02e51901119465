import { CONFIG_FILES } from './docs-config.mjs';
import { DECISION_FILES } from './docs-decisions.mjs';
import { ERROR_FILES } from './docs-errors.mjs';
import { INTERFACE_FILES } from './docs-interfaces.mjs';
import { LAYER_FILES } from './docs-layers.mjs';
import { RUNBOOK_FILES } from './docs-runbook.mjs';

/** The text of each file that `npm run generate` writes, by its path in the repository. */
export const GENERATED_FILES = {
  ...CONFIG_FILES,
  ...DECISION_FILES,
  ...ERROR_FILES,
  ...INTERFACE_FILES,
  ...LAYER_FILES,
  ...RUNBOOK_FILES,
};
