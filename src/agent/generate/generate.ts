// kornak --generate-sample-config and --generate-config
import { lookup } from 'node:dns/promises';
import { mkdir, writeFile } from 'node:fs/promises';
import { hostname } from 'node:os';
import { dirname } from 'node:path';
import { configFromEnvironment } from '../../config/sources/environment.ts';
import { DEFAULT_LOG } from '../../config/sections/log.ts';
import { postgresqlOf } from '../../config/sources/with-shared.ts';
import { yamlLines } from '../../config/yaml/yaml-text.ts';
import { reasonOf } from '../../core/basics/thrown.ts';
import { mergePatch } from '../../core/settings/merge-patch.ts';
import type { SettingMap } from '../../core/settings/read-settings.ts';
import { AGENT_ERRORS } from '../../errors/agent.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import { deadlineIn, within } from '../../system/deadline.ts';
import type { Arguments } from '../arguments.ts';
import { Refusal } from '../../system/refusal.ts';
import { SystemClock } from '../system-clock.ts';
import { fromRunning } from './from-running.ts';
import { sample, UNKNOWN } from './sample.ts';

const ORDER = [
  'scope',
  'namespace',
  'name',
  'log',
  'restapi',
  'ctl',
  'etcd3',
  'bootstrap',
  'postgresql',
  'watchdog',
  'tags',
  'kornak',
];
const ABOUT_BOOTSTRAP =
  '# Used only until etcd has a configuration for this cluster. After that, use kornakctl edit-config.\n';
const ETCD_PLACEHOLDER = `# ${UNKNOWN.slice(1)}: add the etcd endpoints.\n# etcd3:\n#   hosts: [ADDRESS:2379]`;
const LOOKUP_MS = 3_000;

/** Throws a Refusal if the configuration cannot be generated or written. Never overwrites a file. */
export async function generate({ isSample, dsn, file }: Extract<Arguments, { kind: 'generate' }>): Promise<void> {
  try {
    const clock = new SystemClock();
    const given = configFromEnvironment(process.env).document.map;
    const address = (await within(ownAddress(), deadlineIn(clock, LOOKUP_MS))) ?? UNKNOWN;
    const found = isSample ? await sample(address, postgresqlOf(given), clock) : await fromRunning(address, dsn, clock);
    const text = textOf([found, given].reduce((below, above) => mergePatch(below, above).value, frame(address)));
    if (file === undefined) return void process.stdout.write(text);
    await mkdir(dirname(file), { recursive: true });
    await writeFile(file, text, { mode: 0o600, flag: 'wx' });
  } catch (error) {
    throw new Refusal(
      error instanceof KornakError ? error.problem : AGENT_ERRORS.notGenerated({ detail: reasonOf(error) }),
    );
  }
}

/** The address of this host, with brackets if it is IPv6. */
async function ownAddress(): Promise<string | undefined> {
  const [first] = (await lookup(hostname(), { all: true }).catch(() => [])).toSorted((a, b) => a.family - b.family);
  return first?.family === 6 ? `[${first.address}]` : first?.address;
}

function frame(address: string): SettingMap {
  const { type, level, tracebackLevel, format, maxQueueSize } = DEFAULT_LOG;
  return {
    scope: UNKNOWN,
    name: hostname(),
    log: { type, level, traceback_level: tracebackLevel, format, max_queue_size: maxQueueSize },
    restapi: { listen: `${address}:8008`, connect_address: `${address}:8008` },
    bootstrap: { dcs: { ttl: 30, loop_wait: 10, retry_timeout: 10, postgresql: { use_slots: true } } },
    tags: {
      clonefrom: true,
      failover_priority: 1,
      sync_priority: 1,
      noloadbalance: false,
      nosync: false,
      nostream: false,
    },
  };
}

function textOf(config: SettingMap): string {
  const sections = ORDER.flatMap((key) => {
    if (config[key] === undefined) return key === 'etcd3' ? [ETCD_PLACEHOLDER] : [];
    return [(key === 'bootstrap' ? ABOUT_BOOTSTRAP : '') + yamlLines({ [key]: config[key] })];
  });
  return `${sections.join('\n\n')}\n`;
}
