// The end of the WAL in a stopped data directory, for planning a recovery.
export { localEndOf } from '../recovery/divergence.ts';
