// Data that exists only on the primary.
import { UNLOGGED_HINT, unloggedText } from '../../../client/operations/survival.ts';
import { type Conditions, wholeCluster } from '../condition.ts';
import { inspected } from '../snapshot.ts';

export const UNLOGGED_CONDITIONS = {
  unlogged_tables: {
    title: 'unlogged tables',
    severity: 'info',
    about: 'cluster',
    quiet: 'note',
    hint: UNLOGGED_HINT,
    detect: wholeCluster((snapshot) =>
      inspected(snapshot).flatMap(({ unlogged_tables: tables }) =>
        tables === undefined || tables.count === 0 ? [] : [{ summary: unloggedText(tables), commands: [] }],
      ),
    ),
  },
} satisfies Conditions;
