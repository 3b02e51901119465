// Checks the host and runs the agent, once start.ts has read the configuration and secured the lease.
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';

import type { Finding } from '../config/finding.ts';
import type { LocalConfig } from '../config/local-config.ts';
import { READ_AT_START } from '../config/settings/catalog.ts';
import { postgresqlOf } from '../config/sources/with-shared.ts';
import { decodeDynamicConfig } from '../core/settings/dynamic-config.ts';
import { AGENT_ERRORS } from '../errors/agent.ts';
import { readSharedConfig } from '../postgres/access/conf/shared-config-file.ts';
import type { AgentLog } from './log/agent-log.ts';
import { awaitDataVolume, recordDataVolume } from './data-volume.ts';
import { live } from './life.ts';
import { logFinding, logProblem } from './log/log-problem.ts';
import { LiveConfig } from './settings/live-config.ts';
import { noteUnreadFiles } from './settings/reload.ts';
import { ownVersion } from './member-version.ts';
import { storedConfig } from './open-store.ts';
import { prepare, requireBootstrapSection } from './prepare.ts';
import type { InitialState } from './compose.ts';
import { type LoadedConfig, stateDirOf } from './load-config.ts';
import { explainRefusal } from './migration-check.ts';
import { configMoveOf, readUpgradeFile } from '../system/upgrade-file.ts';
import { canonicalPath } from './state-dir.ts';

const firstReadMs = 1_000;
const nodeMajorMin = 22;

type Started = Pick<InitialState, 'store' | 'clock' | 'log' | 'handOver'>;

export async function run(paths: readonly string[], loaded: LoadedConfig, started: Started): Promise<number> {
  const { config, findings } = loaded;
  const { store, log } = started;
  await awaitDataVolume(config, log);
  const kept = await readSharedConfig({ ...config.postgresql, stateDir: stateDirOf(config) }).catch(() => undefined);
  const initialConfig = kept ?? config.bootstrap?.dcs ?? {};
  const hasKeptConfig = !decodeDynamicConfig(kept).rejected;
  // A restarted agent may have a lease to renew, so it waits for etcd here only for settings that are read once at startup.
  const mayBeStale =
    kept === undefined || Object.keys(postgresqlOf(kept)).some((key) => READ_AT_START.includes(`postgresql.${key}`));
  const stored = mayBeStale ? await storedConfig(store, config, firstReadMs) : undefined;
  if ((stored ?? kept) === undefined) requireBootstrapSection(findings);
  const inEffect = new LiveConfig(loaded.document, stored ?? initialConfig);
  const dataDir = canonicalPath(config.postgresql.dataDir);
  // The HA loop reports a file that is damaged.
  const configMove = configMoveOf(dataDir, await readUpgradeFile(dataDir).catch(() => undefined));
  if (configMove !== undefined) inEffect.moveConfig(configMove);
  // Log the warnings only after all checks have passed, so that they cannot hide an error.
  const place = await prepare({ ...loaded, config: withOwnCommands(inEffect.now, config) }, started).catch(
    (error: unknown) => explainRefusal(error, store, config, log),
  );
  for (const found of [...findings, ...place.warnings]) logFinding(log, found);
  for (const text of inEffect.outcome.warnings) log.log('WARNING', text);
  // Not awaited: its disk may be stalled.
  void recordDataVolume(place, log);
  noteMissingAddress(place.warnings, config, log);
  noteOldNode(log);
  void noteUnreadFiles(paths, log);
  const who = `member ${config.name} of ${config.scope}, data directory ${place.dataDir}`;
  log.log('INFO', `kornak ${ownVersion()}: ${who}`);
  const configPaths = paths.filter(existsSync).map((path) => resolve(path));
  return await live({ ...started, configPaths, live: inEffect, initialConfig, hasKeptConfig, place });
}

/** A program that /config names and this host lacks does not prevent the start. It is reported later. */
function withOwnCommands(all: LocalConfig, own: LocalConfig): LocalConfig {
  const { callbacks, prePromote, beforeStop } = own.postgresql;
  return { ...all, postgresql: { ...all.postgresql, callbacks, prePromote, beforeStop } };
}

/** The REST API fails only after etcd has answered, which a firewall prevents if this machine has a new address. */
function noteMissingAddress(warnings: readonly Finding[], { restapi }: LocalConfig, log: AgentLog): void {
  if (warnings.some(({ kind, path }) => kind === 'unusablePort' && path === 'restapi.listen'))
    logProblem(log, 'ERROR', AGENT_ERRORS.addressGone({ host: restapi.listen.host }));
}

function noteOldNode(log: AgentLog): void {
  if (Number.parseInt(process.versions.node, 10) >= nodeMajorMin) return;
  log.log('INFO', `Node.js ${process.versions.node} no longer receives security fixes; upgrade to version 24`);
}
