// A log whose errors the load history cannot tell apart.
import { type Conditions, eachMember } from '../condition.ts';
import { editCommand } from '../fixes.ts';

export const LOG_LANGUAGE_CONDITIONS = {
  errors_uncounted: {
    title: 'errors cannot be counted',
    severity: 'warning',
    about: 'member',
    quiet: 'advice',
    hint: 'set lc_messages to C, unless your applications rely on translated messages',
    detect: eachMember(
      ({ name, inspection }, { cluster }) =>
        inspection &&
        [inspection.unreadable_language ?? []].flat().map((reason) => ({
          summary: `the errors in the log of ${name} cannot all be counted: ${reason}`,
          evidence: ['requests_failing and "kornakctl stats load" can miss requests that fail'],
          commands: [editCommand(cluster, 'postgresql.parameters.lc_messages=C')],
        })),
    ),
  },
} satisfies Conditions;
