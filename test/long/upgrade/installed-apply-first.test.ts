import { testSteps } from './installed-steps.ts';
import { PREVIOUS_RELEASE } from './released-checkout.ts';

testSteps(PREVIOUS_RELEASE, ['apply', 'update', 'apply']);
