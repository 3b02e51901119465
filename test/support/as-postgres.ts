export { AS_POSTGRES } from '../../src/lab/process/postgres-account.ts';
