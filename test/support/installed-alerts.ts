// Collects the notifications of the installed cluster on each machine's disk, so that one without a network is heard too.
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { InstalledCluster } from '../../lab/installed/cluster.ts';
import type { Notification } from '../../src/features/alerts/channels/notification.ts';
import type { ConditionName } from '../../src/features/health/catalog.ts';
import { until } from './kornak-cluster.ts';

const ALERTS = `alerts:
  delay: 5
  collect_interval: 2
  disk_used_percent: 100
  channels: [{ command: /var/lib/postgresql/notify }]`;
const NOTIFY = '#!/bin/sh\nprintf "%s\\n" "$(cat)" >> /var/lib/postgresql/sent\n';

export async function installWithAlerts(more = ''): Promise<InstalledCluster> {
  const cluster = await InstalledCluster.create(`${ALERTS}\n${more}`);
  for (const node of cluster.nodes) await node.run('cd /var/lib/postgresql; cat > notify; chmod 755 notify', NOTIFY);
  return cluster;
}

/** The notifications about problems that begin from now on. */
export class Inbox {
  readonly #files: readonly string[];
  readonly #sinceMs = Date.now();

  constructor({ nodes }: InstalledCluster) {
    this.#files = nodes.map(({ disk }) => join(disk, 'postgresql/sent'));
  }

  all(): readonly Notification[] {
    return this.#files
      .flatMap((file) => (existsSync(file) ? readFileSync(file, 'utf8').split('\n').slice(0, -1) : []))
      .map((line) => JSON.parse(line) as Notification)
      .filter((each) => Date.parse(each.started_at) >= this.#sinceMs - 1_000);
  }

  names(): readonly string[] {
    return this.all().map(({ alert }) => alert);
  }

  receives(alert: ConditionName, { status = 'firing', summary = /./ } = {}): Promise<Notification> {
    return until(
      `${alert} is ${status}`,
      () => {
        const all = this.all();
        const found = all.find((each) => each.alert === alert && each.status === status && summary.test(each.summary));
        if (found === undefined) throw new Error(all.map((each) => `${each.status}: ${each.summary}`).join('\n'));
        return found;
      },
      45_000,
    );
  }
}
