// The callback API of node:fs as promises. A process that wakes only now and then spends about twice the processor time in
// node:fs/promises and its FileHandle.
import * as fs from 'node:fs';
import { promisify } from 'node:util';

export const open = promisify(fs.open);
export const write = promisify(fs.write);
export const close = promisify(fs.close);
export const fchown = promisify(fs.fchown);
export const stat = promisify(fs.stat);
export const statfs = promisify(fs.statfs);
export const readdir = promisify(fs.readdir);
export const readFile = promisify(fs.readFile);
