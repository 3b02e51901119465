// These paths are valid from src/features/, dist/features/ and dist/bundle/, so this file must not move to a subfolder.
import { fileURLToPath } from 'node:url';

export const resumerProgram = fileURLToPath(
  new URL('../../dist/features/routing/pgbouncer/resumer.js', import.meta.url),
);
