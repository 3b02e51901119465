import { testMishaps } from './table.ts';

testMishaps('standby');
