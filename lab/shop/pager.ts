// Receives the installed cluster's alerts, on the second application machine.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { launch } from '../../src/local/process/launch.ts';
import { type InstalledCluster, OTHER_APP_ADDRESS } from '../installed/cluster.ts';

const PORT = 9_099;
const RECEIVER = `http.createServer(async (request, response) => {
  console.log(JSON.stringify(await require('node:stream/consumers').json(request)));
  response.end();
}).listen(${PORT}, '${OTHER_APP_ADDRESS}')`;

/** For the cluster file. */
export const PAGER_CHANNEL = `alerts: { channels: [{ webhook: { url: 'http://${OTHER_APP_ADDRESS}:${PORT}/' } }] }`;

export interface Page {
  readonly alert: string;
  readonly severity: string;
  readonly status: string;
  readonly summary: string;
}

/** Runs until the cluster is removed. Returns a function that lists the messages so far, except those that resolve an alert. */
export function startPager({ otherApp, dir }: InstalledCluster): () => readonly Page[] {
  const logFile = join(dir, 'pages.log');
  launch({ command: [...otherApp.launchPrefix, process.execPath, '-e', RECEIVER], logFile, orphanSignal: 'KILL' });
  return () =>
    readFileSync(logFile, 'utf8')
      .split('\n')
      .slice(0, -1)
      .map((line) => JSON.parse(line) as Page)
      .filter(({ status }) => status !== 'resolved');
}
