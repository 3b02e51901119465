import { testMishaps } from './table.ts';

testMishaps('primary');
