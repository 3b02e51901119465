// The entry point of the feature host, which the agent starts. Its argument only identifies it in the process list.
import { rememberNames } from '../system/remembered-names.ts';
import { attach } from './host/attach.ts';
import { FEATURES } from './registry.ts';

rememberNames();
attach(FEATURES);
