import { inFailsafeMode, restartedUnderGrant } from './failsafe-mutants.ts';
import type { Mutant } from './mutant.ts';

export const grantedForLess: Mutant = {
  name: 'promise-of-its-own-length',
  without: 'the requested duration of a grant: members honor only a third of it',
  options: (options) => inFailsafeMode(options, { 'link-cut': 3, isolation: 1 }),
  grant: (give) => (request) =>
    give({ ...request, own: request.own && { ...request.own, grantMs: request.own.grantMs / 3 } }),
};

/** Longer than the downtime of a killed agent. */
const WRITTEN_AFTER_MS = 3000;

export const grantedUnwritten: Mutant = {
  name: 'promise-told-before-it-is-written',
  without: 'writing a grant to disk before confirming it',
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
  without: 'the wait of an agent that cannot read its stored grants',
  options: (options) => ({ ...restartedUnderGrant(options), losesGrantsAtRestart: true }),
  grantFile: (file) => ({
    ...file,
    read: async () => {
      const found = await file.read();
      return found.kind === 'read' ? found : { kind: 'read', grants: [] };
    },
  }),
};
