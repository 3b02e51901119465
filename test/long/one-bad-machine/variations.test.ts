import { testCells } from './table.ts';
import { cellOf, SAMPLE } from './variations.ts';

testCells(SAMPLE.map((seed) => cellOf(seed)));
