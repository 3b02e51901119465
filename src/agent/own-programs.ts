// These paths are valid from both dist/agent/ and dist/bundle/, so this file must not move to a subfolder.
import { fileURLToPath } from 'node:url';

export const guardProgram = fileURLToPath(new URL('../guard/main.js', import.meta.url));
export const diskProgram = fileURLToPath(new URL('../postgres/disk/main.js', import.meta.url));
export const reloadProgram = fileURLToPath(new URL('../agent/settings/reload-worker.js', import.meta.url));
export const featureHostProgram = fileURLToPath(new URL('../bundle/features.js', import.meta.url));
