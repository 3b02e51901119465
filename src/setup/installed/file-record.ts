// /etc/kornak/applied-by.json: who applied the cluster file that the nodes keep, and what came before it. It does no I/O.
import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { readYaml } from '../../config/yaml/yaml-file.ts';
import { isRecord } from '../../core/basics/json-record.ts';
import { storedFile } from '../../system/stored-file.ts';
import { type LeavingHost, ownFile } from '../observe/facts.ts';
import { sha256 } from '../observe/host-facts.ts';
import { PATHS } from '../render/layout.ts';

const FILE_RECORD = z.object({
  version: z.literal(1),
  /** The checksum of the cluster file. */
  sha256: z.string(),
  by: z.string(),
  appliedAtMs: z.number(),
  /** When this version of the file was committed. Absent if it was not in git when it was applied. */
  committedAtMs: z.number().optional(),
  /** The settings in which it differs from the file before it. Their values are left out. */
  changed: z.array(z.string()),
  /** The checksums of the files before it, oldest first. */
  earlier: z.array(z.string()),
});
const FILE = storedFile({ version: 1, schema: FILE_RECORD, ifUnreadable: 'ignore', layout: 'indented' });

export type FileRecord = z.infer<typeof FILE_RECORD>;

const EARLIER_MAX = 200;

/** The record that describes `text`. Undefined if no host has one, as after an apply by a release before 0.8.0. */
export function recordFor(text: string, hosts: readonly LeavingHost[]): FileRecord | undefined {
  return hosts
    .map(({ facts }) => FILE.parse(ownFile(facts, PATHS.fileRecord)))
    .find((record) => record?.sha256 === sha256(text));
}

/** Identifies one application of a file. Unlike the file's checksum, it differs when that file is applied again later. */
export function recordId({ sha256: own, earlier }: FileRecord): string {
  return sha256([...earlier, own].join());
}

/** The dotted paths of the settings in which two cluster files differ. */
export function changedSettings(before: string, after: string): readonly string[] {
  const mapOf = (text: string) => readYaml(text, PATHS.clusterFile).map ?? {};
  return differences(mapOf(before), mapOf(after), []);
}

/** An empty section counts, because `firewall: {}` turns the firewall on. */
function differences(before: unknown, after: unknown, path: readonly string[]): readonly string[] {
  if (isDeepStrictEqual(before, after)) return [];
  const was = before === undefined ? {} : before;
  const is = after === undefined ? {} : after;
  if (!isRecord(was) || !isRecord(is)) return [path.join('.')];
  const keys = Object.keys({ ...was, ...is });
  return keys.length === 0 ? [path.join('.')] : keys.flatMap((key) => differences(was[key], is[key], [...path, key]));
}

/** The record for applying `text` to hosts whose newest file is `last`. */
export function nextRecord(
  text: string,
  last: { readonly text: string; readonly record: FileRecord | undefined } | undefined,
  origin: Pick<FileRecord, 'by' | 'appliedAtMs' | 'committedAtMs'>,
): FileRecord {
  const earlier = last === undefined ? [] : [...(last.record?.earlier ?? []), sha256(last.text)].slice(-EARLIER_MAX);
  const changed = last === undefined ? [] : [...changedSettings(last.text, text)];
  return { version: 1, sha256: sha256(text), ...origin, changed, earlier };
}

/** The content of each host's file. A host keeps an equivalent record of its own, which `--local` gives it. */
export function recordFiles(
  record: FileRecord | undefined,
  text: string,
  hosts: readonly LeavingHost[],
): ReadonlyMap<string, string | undefined> {
  return new Map(
    hosts.map((host) => {
      const kept = record && (recordFor(text, [host]) ?? record);
      return [host.name, kept && FILE.text(FILE_RECORD.parse(kept))];
    }),
  );
}
