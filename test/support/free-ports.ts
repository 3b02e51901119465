export { freePorts } from '../../src/lab/network/ports.ts';
