import { testCells } from './table.ts';
import { tableCells } from './variations.ts';

testCells(tableCells('standby'));
