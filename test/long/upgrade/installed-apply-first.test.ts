import { testSteps } from './installed-steps.ts';

testSteps('0.7.0', ['apply', 'update', 'apply']);
testSteps('0.8.0', ['apply', 'update', 'apply']);
testSteps('0.9.0', ['apply', 'update', 'apply']);
testSteps('0.10.0', ['apply', 'update', 'apply']);
testSteps('0.11.0', ['apply', 'update', 'apply']);
testSteps('0.12.0', ['apply', 'update', 'apply']);
