// The cluster file and /config, kept as an annotation of the newest backup. There they are encrypted, and can be read without a restore.
import { dirname, join } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import { z } from 'zod';
import { APPLIED_FILE_NAME } from '../../config/features/backup-commands.ts';
import { readYaml } from '../../config/yaml/yaml-file.ts';
import { recordFromJson } from '../../core/layout/fields.ts';
import { isRecord, type JsonRecord } from '../../core/basics/json-record.ts';
import { withoutSecrets } from '../../core/settings/hidden-secrets.ts';
import { HIDDEN } from '../../core/settings/mask.ts';
import { readIfPresent } from '../../system/write-file.ts';
import { featureProblem } from '../host/problem-of.ts';
import { runningJobs, type Service } from './operations/start.ts';
import { IMPATIENT } from '../repository/pgbackrest/catalog.ts';
import { SETTINGS_ANNOTATION } from '../repository/pgbackrest/info.ts';
import { runPgBackRest } from '../repository/pgbackrest/run.ts';

const MAP = z.record(z.string(), z.unknown());
/** `isSecond`: the file describes this repository in backup.second. */
export const SAVED_SETTINGS = z.object({ version: z.literal(1), file: MAP, config: MAP, isSecond: z.boolean() });
export type SavedSettings = z.infer<typeof SAVED_SETTINGS>;

const ANNOTATE_MS = 20_000;
const RETRY_MS = 60_000;
const BYTES_MAX = 8 * 2 ** 20;

/** Masks the secrets. */
export function encodeSettings({ file, config, isSecond }: Omit<SavedSettings, 'version'>): string {
  const saved = {
    version: 1,
    file: withReferences(withoutSecrets({ ...file, alerts: withoutTargets(file['alerts']) }), file),
    config: withoutSecrets(config),
    isSecond,
  };
  return gzipSync(JSON.stringify(saved)).toString('base64url');
}

/** The path of a URL, a header or an argument can be a token that nothing gives away. */
function withoutTargets(value: unknown, isTarget = false): unknown {
  if (Array.isArray(value)) return value.map((item) => withoutTargets(item, isTarget));
  if (!isRecord(value)) return isTarget ? HIDDEN : value;
  return Object.fromEntries(
    Object.entries(value).map(([key, item]) => [
      key,
      withoutTargets(item, isTarget || /url$|^(headers|command)$/.test(key)),
    ]),
  );
}

/** `{secret: NAME}` only names a file. */
function withReferences(masked: unknown, original: unknown): unknown {
  if (isRecord(original) && Object.keys(original).join() === 'secret') return original;
  const inner = (item: unknown, key: string | number): unknown => withReferences(item, (original as JsonRecord)[key]);
  if (Array.isArray(masked)) return masked.map(inner);
  if (!isRecord(masked)) return masked;
  return Object.fromEntries(Object.entries(masked).map(([key, item]) => [key, inner(item, key)]));
}

/** Undefined if the text is damaged, or from a newer version. */
export function decodeSettings(text: string): SavedSettings | undefined {
  try {
    const json = gunzipSync(Buffer.from(text, 'base64url'), { maxOutputLength: BYTES_MAX }).toString();
    return SAVED_SETTINGS.safeParse(recordFromJson(json)).data;
  } catch {
    return undefined;
  }
}

function readAppliedFile({ setup }: Service): Promise<string | undefined> {
  const [path] = setup.member.configPaths;
  return path === undefined ? Promise.resolve(undefined) : readIfPresent(join(dirname(path), APPLIED_FILE_NAME));
}

/**
 * Does nothing in a cluster without a cluster file. It rewrites backup.info, so no backup or expiry may be running.
 * A failure is published as an event, because the backup itself is sound.
 */
export async function saveSettings(service: Service): Promise<'saved' | 'unchanged' | 'failed'> {
  const { setup, watcher } = service;
  const { context } = setup;
  const newest = watcher.inspection?.catalog.backups.at(-1);
  const config = context.cluster().view?.config.raw;
  try {
    const text = await readAppliedFile(service);
    const file = text === undefined ? undefined : readYaml(text, APPLIED_FILE_NAME).map;
    if (newest === undefined || config === undefined || file === undefined) return 'unchanged';
    const encoded = encodeSettings({ file, config, isSecond: context.settings().isFromSecond === true });
    if (encoded === newest.settings) return 'unchanged';
    await runPgBackRest(await setup.repository(), {
      command: 'annotate',
      args: [IMPATIENT, `--set=${newest.label}`],
      env: { PGBACKREST_ANNOTATION: `${SETTINGS_ANNOTATION}=${encoded}` },
      deadline: setup.deadline(ANNOTATE_MS),
    });
    return 'saved';
  } catch (error) {
    const problem = featureProblem('backup', error);
    const text = `could not store the cluster's settings in the repository: ${problem.message}`;
    context.publish({ kind: 'backup.settings_not_saved', level: 'WARNING', text, problem });
    return 'failed';
  }
}

/** Returns work to repeat. On the primary, it saves settings that change between two backups. */
export function settingsKeeper(service: Service): () => Promise<void> {
  const { setup, watcher } = service;
  const { context } = setup;
  let last = { state: '', retryAtMs: Infinity };
  const isIdle = (): boolean =>
    watcher.progress !== undefined &&
    watcher.isInspected &&
    watcher.problem === undefined &&
    context.cluster().isCurrent &&
    runningJobs(context).length === 0;
  return async () => {
    const newest = watcher.inspection?.catalog.backups.at(-1);
    if (newest === undefined || !isIdle()) return;
    const revision = context.cluster().view?.config.revision;
    const state = [newest.label, newest.settings, revision, await readAppliedFile(service)].join();
    if (state === last.state && context.clock.bootMs() < last.retryAtMs) return;
    // A backup and an expiry begin with an inspection, so they wait for this.
    const outcome = await watcher.betweenInspections(async () => (isIdle() ? saveSettings(service) : undefined));
    if (outcome === undefined) return;
    last = { state, retryAtMs: outcome === 'failed' ? context.clock.bootMs() + RETRY_MS : Infinity };
    if (outcome === 'saved') await watcher.inspect();
  };
}
