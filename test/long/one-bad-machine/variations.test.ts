import { sampleOf } from '../../../scripts/tiers/sample.mjs';
import { testCells } from './table.ts';
import { cellOf, SEEDS } from './variations.ts';

testCells(sampleOf(SEEDS, 4, 2).map((seed) => cellOf(seed)));
