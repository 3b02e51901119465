// The worker thread of a reload: reads and validates the configuration, and posts the result.
import { parentPort, workerData } from 'node:worker_threads';
import { checkFiles } from '../../config/checks/check-files.ts';
import { finding } from '../../config/finding.ts';
import { load } from '../../config/load.ts';
import type { Reread } from './reload.ts';

const { config, findings, document, place } = await load(workerData as readonly string[], process.env);
const missing = (config === undefined ? [] : await checkFiles(config))
  .filter(({ severity }) => severity === 'error')
  .map((found) => finding({ ...found, location: place(found.path), severity: 'error' }));
const result: Reread = {
  findings: [...missing, ...findings],
  document: config === undefined || missing.length > 0 ? undefined : document,
};
// oxlint-disable-next-line unicorn/require-post-message-target-origin -- a worker's port has no origin
parentPort?.postMessage(result);
