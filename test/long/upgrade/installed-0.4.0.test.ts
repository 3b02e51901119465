import { testSteps } from './installed-steps.ts';

testSteps('0.4.0', ['update', 'apply']);
