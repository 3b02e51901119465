// Writes to the keys that involve no lease and no vote. Each compares the revision that the plan was based on.
import { compactJson } from '../../core/layout/compact-json.ts';
import { encodeFailover } from '../../core/layout/failover-key.ts';
import { encodeHistory } from '../../core/layout/history-key.ts';
import { encodeStatus } from '../../core/layout/status-key.ts';
import { known } from '../../core/model/seen.ts';
import type { Compare } from '../../ports/store.ts';
import { BUDGETS } from '../budgets.ts';
import type { Write } from '../cluster/transactor.ts';
import { lastPosition } from './last-position.ts';
import { type StepContext, notDone, type Perform, type StepOutcome } from './step-context.ts';
import { mergeHistory } from './merge-history.ts';
import { fromTxn, leaderIsOurs } from './store-outcome.ts';
import { encodeSlotRecord } from '../../core/layout/slots-key.ts';

async function commit(
  { transactor }: StepContext,
  compares: readonly Compare[],
  writes: readonly Write[],
): Promise<StepOutcome> {
  return fromTxn(await transactor.commit(compares, writes));
}

export const raceInitialize: Perform<'raceInitialize'> = ({ replaces }, context) => {
  const { keys, self } = context;
  const outdated =
    replaces === undefined ? [] : [keys.term, keys.last, keys.status, keys.optime, keys.history, keys.slots];
  const compares = [
    { target: 'mod', key: keys.initialize, revision: replaces ?? 0 },
    { target: 'create', key: keys.leader, revision: 0 },
  ] as const;
  return commit(context, compares, [
    ...outdated.map((key) => ({ kind: 'delete', key }) as const),
    { kind: 'put', key: keys.initialize, value: '' },
    { kind: 'put', key: keys.bootstrap, value: self.name },
  ]);
};

export const setInitialize: Perform<'setInitialize'> = ({ systemId, revision }, context) => {
  const { keys } = context;
  return commit(
    context,
    [{ target: 'mod', key: keys.initialize, revision }],
    [
      { kind: 'put', key: keys.initialize, value: systemId },
      { kind: 'delete', key: keys.bootstrap },
    ],
  );
};

export const cancelInitialize: Perform<'cancelInitialize'> = ({ revision }, context) => {
  const { keys } = context;
  return commit(
    context,
    [{ target: 'mod', key: keys.initialize, revision }],
    [
      { kind: 'delete', key: keys.initialize },
      { kind: 'delete', key: keys.bootstrap },
    ],
  );
};

export const writeConfig: Perform<'writeConfig'> = ({ value, revision }, context) => {
  const key = context.keys.config;
  return commit(context, [{ target: 'mod', key, revision }], [{ kind: 'put', key, value: compactJson(value) }]);
};

export const writeFailover: Perform<'writeFailover'> = ({ value, revision }, context) => {
  const key = context.keys.failover;
  return commit(context, [{ target: 'mod', key, revision }], [{ kind: 'put', key, value: encodeFailover(value) }]);
};

export const writeStatus: Perform<'writeStatus'> = async (
  { term, timeline, optime, confirmed, slots, retainSlots },
  context,
) =>
  fromTxn(
    await context.transactor.commitRoutine(leaderIsOurs(context, term), [
      {
        kind: 'put',
        key: context.keys.status,
        value: encodeStatus(optime, { slots, retainSlots, currentSite: context.self.site }),
      },
      lastPosition({ term, timeline, lsn: optime, final: false, confirmed }, context),
    ]),
  );

export const writeHistory: Perform<'writeHistory'> = ({ term, entries, revision }, context) => {
  const key = context.keys.history;
  const compares = [...leaderIsOurs(context, term), { target: 'mod', key, revision } as const];
  return commit(context, compares, [{ kind: 'put', key, value: encodeHistory(entries) }]);
};

export const writeSlotRecord: Perform<'writeSlotRecord'> = ({ term, value, revision }, context) => {
  const key = context.keys.slots;
  const compares = [...leaderIsOurs(context, term), { target: 'mod', key, revision } as const];
  return commit(context, compares, [{ kind: 'put', key, value: encodeSlotRecord(value) }]);
};

export const refreshHistory: Perform<'refreshHistory'> = async ({ term }, context) => {
  const view = known(context.mirror.view());
  if (view === undefined) return notDone('cannot read /history from etcd');
  const rows = await context.postgres.timelineHistory(BUDGETS.observe);
  if (rows.length === 0) return notDone('could not read the timeline history file');
  const entries = mergeHistory(rows, {
    known: view.history.value ?? [],
    newLeader: context.self.name,
    at: context.clock.wallAt(),
    lengthMax: view.config.value?.maxTimelinesHistory ?? 0,
  });
  return writeHistory({ kind: 'writeHistory', term, entries, revision: view.history.revision }, context);
};
