import { sampleOf } from '../../../scripts/tiers/sample.mjs';
import { testCells } from './table.ts';
import { tableCells } from './variations.ts';

testCells(sampleOf(tableCells('primary'), 4));
