import { sampleOf } from '../../../scripts/tiers/sample.mjs';
import { describeCommands } from './commands.ts';
import { OF_SPARE } from './troubles.ts';

describeCommands(...sampleOf(OF_SPARE, 2));
