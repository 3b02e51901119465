import { callFeature } from '../../../client/feature-client.ts';
import { oneLineSql } from '../../../core/model/one-line-sql.ts';
import type { Session } from '../../../ctl/session.ts';
import { type Advice, TABLES_API } from '../../tables/api.ts';
import { showView } from './show-stats.ts';
import type { AdviceFlags } from './stats-command.ts';

export function showAdvice(flags: AdviceFlags, session: Session): Promise<number> {
  const { database, limit, unusedFor } = flags;
  const call = { ...TABLES_API.advice, params: { database, limit, unused_seconds: unusedFor / 1000 } };
  const options = { ...flags, view: 'advice', format: 'pretty', everyMs: undefined } as const;
  return showView(options, session, (member) => callFeature(session, member, call), adviceLines);
}

function adviceLines({ members, rows, notes }: Advice): readonly string[] {
  return [
    ...rows.flatMap(({ database, summary, evidence, fix, sql }) => [
      `Database ${database}: ${summary}`,
      ...evidence.map((line) => `  - ${line}`),
      `  ${fix}`,
      ...(sql === null ? [] : [`    ${oneLineSql(sql)};`]),
      '',
    ]),
    ...notes,
    `Read the statistics of ${members.join(', ')}. ${rows.length === 0 ? 'There is no advice.' : 'Nothing was changed.'}`,
  ];
}
