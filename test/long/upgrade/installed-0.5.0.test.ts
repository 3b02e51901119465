import { testSteps } from './installed-steps.ts';

testSteps('0.5.0', ['update', 'apply']);
