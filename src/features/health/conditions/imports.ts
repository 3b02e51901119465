// Imports from other servers. Only the primary reads their state.
import { statusText } from '../../import/status-text.ts';
import { type Conditions, eachServer } from '../condition.ts';
import { ctl } from '../fixes.ts';

export const IMPORT_CONDITIONS = {
  import_stalled: {
    title: 'import needs attention',
    severity: 'warning',
    about: 'member',
    hint: 'run "kornakctl import" to see the next step, before retained WAL fills the disk of the source',
    detect: eachServer(({ postgres, imports }, _, { cluster }) => {
      if (imports === undefined) return postgres === null || postgres.has_imports ? undefined : [];
      return imports.flatMap((status) =>
        status.trouble === undefined ? [] : { summary: statusText(status), commands: [ctl('import', cluster)] },
      );
    }),
  },
} satisfies Conditions;
