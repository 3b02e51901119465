import { bridged, restartedUnderGrant } from './failsafe-mutants.ts';
import type { Mutant } from './mutant.ts';

export const grantedForLess: Mutant = {
  name: 'promise-of-its-own-length',
  without: 'the length that a leader names: who promises keeps it for a third of that',
  options: (options) => bridged(options, { 'link-cut': 3, isolation: 1 }),
  grant: (give) => (request) =>
    give({ ...request, own: request.own && { ...request.own, grantMs: request.own.grantMs / 3 } }),
};

/** Longer than an agent that is killed is away. */
const WRITTEN_AFTER_MS = 3000;

export const grantedUnwritten: Mutant = {
  name: 'promise-told-before-it-is-written',
  without: 'the promise on the disk before it is told',
  options: restartedUnderGrant,
  grantFile: (file, process) => ({
    ...file,
    write: (grants) => {
      process.after(WRITTEN_AFTER_MS, () => void file.write(grants));
      return Promise.resolve(undefined);
    },
  }),
};

export const lossUnnoticed: Mutant = {
  name: 'lost-promises-unnoticed',
  without: 'the wait of an agent that cannot read back what it promised',
  options: (options) => bridged(options, { 'promises-lost': 4 }),
  grantFile: (file) => ({
    ...file,
    read: async () => {
      const found = await file.read();
      return found.kind === 'read' ? found : { kind: 'read', grants: [] };
    },
  }),
};
