import { testSteps } from './installed-steps.ts';

testSteps('0.6.0', ['update', 'apply']);
