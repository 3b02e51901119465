import { resolve } from 'node:path';

/** The checkout or installed package. This file is two levels below it in both src/ and dist/. */
export const PACKAGE_ROOT: string = resolve(import.meta.dirname, '../..');
