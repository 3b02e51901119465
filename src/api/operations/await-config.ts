import { compactJson, contentEquals } from '../../core/layout/compact-json.ts';
import type { Snapshot } from '../../core/model/snapshot.ts';
import type { RuntimeApi } from '../../ports/runtime-api.ts';
import type { JsonObject } from '../http/request-body.ts';

const WAIT_MAX_MS = 2_000;

/**
 * Waits until a snapshot shows the configuration that was just written, or a later one. Reads wait only briefly for a busy HA loop,
 * so the client's next request would otherwise see the old configuration.
 */
export function awaitConfig(runtimeApi: RuntimeApi, config: JsonObject): Promise<void> {
  const writtenMs = runtimeApi.nowMs();
  const written = compactJson(config);
  const isCurrent = ({ observation, lastCluster }: Snapshot): boolean =>
    observation.nowMs >= writtenMs || contentEquals(compactJson(lastCluster?.view.config.raw ?? null), written);
  return new Promise((resolve) => {
    const settle = (): void => {
      clearTimeout(timer);
      stop();
      resolve();
    };
    const look = (snapshot: Snapshot | undefined): void => {
      if (snapshot === undefined || isCurrent(snapshot)) settle();
    };
    const timer = setTimeout(settle, WAIT_MAX_MS);
    const stop = runtimeApi.onSnapshot(look);
    look(runtimeApi.snapshot());
  });
}
