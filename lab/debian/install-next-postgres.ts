// A program for .ci/install.
import { installNextPostgres } from './postgresql.ts';

await installNextPostgres();
