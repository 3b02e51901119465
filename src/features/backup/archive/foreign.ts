// Notices the timelines that another server has archived, such as a restored copy.
import { timelineOf } from '../../repository/archive-index.ts';
import { FOREIGN_KEY, type ForeignRecord } from '../../repository/foreign-record.ts';
import { putRecord } from '../records.ts';
import type { Service } from '../operations/start.ts';

/** Only a primary knows that the cluster has no later timeline. Undefined on any other member. */
export function foreignTimelines({ watcher: { inspection, progress, facts } }: Service): ForeignRecord | undefined {
  const own = progress && facts?.timeline;
  if (own === undefined || inspection?.catalog.timeline !== own) return undefined;
  const { archived, systemId } = inspection.catalog;
  const timelines = [...archived.histories.keys()].map(timelineOf).filter((each) => each > own);
  return { system_id: systemId, own, timelines };
}

export async function recordForeignTimelines(service: Service): Promise<void> {
  const { isPrimary, context } = service.setup;
  const found = foreignTimelines(service);
  const { view, isCurrent } = context.cluster();
  if (found === undefined || !isPrimary || !isCurrent || view?.leader?.name !== context.name) return;
  await putRecord(context.keys, FOREIGN_KEY, found.timelines.length > 0 ? found : undefined);
}
