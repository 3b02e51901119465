export type * from '../../src/features/dashboard/protocol.ts';
