// Names the changes that a plan shows in a member's bootstrap section, and that the running cluster does not get.
import { isDeepStrictEqual } from 'node:util';
import { readYaml } from '../../config/yaml/yaml-file.ts';
import type { JsonRecord } from '../../core/basics/json-record.ts';
import { leafPaths, mapAt, type Path, valueAt } from '../cluster-file/setting-paths.ts';
import { PATHS } from '../render/layout.ts';
import { type FileChange, type Stage, stepsOf } from './step.ts';

/** `config` is the dynamic configuration once the plan is applied, and `running` is the present one. */
export function bootstrapNotes(stages: readonly Stage[], config: JsonRecord, running: JsonRecord): readonly string[] {
  const names = stepsOf(stages)
    .flatMap((step) => (step.kind === 'files' ? step.changes : []))
    .flatMap((change) => unappliedPaths(change, config))
    .filter((path) => isDeepStrictEqual(valueAt(running, path), valueAt(config, path)))
    .map((path) => (path[1] === 'parameters' ? path.slice(2) : path).join('.'));
  if (names.length === 0) return [];
  return [
    `These changes in ${PATHS.member} have no effect on the running cluster, because the bootstrap section only creates a new one: ` +
      `${[...new Set(names)].join(', ')}. To use them, run "kornakctl edit-config".`,
  ];
}

function unappliedPaths({ path: file, before, after }: FileChange, config: JsonRecord): readonly Path[] {
  if (file !== PATHS.member || before === undefined || after === undefined) return [];
  const old = initialSettings(before.content);
  const wanted = initialSettings(after.content);
  return [...leafPaths(wanted), ...leafPaths(old)].filter((path) =>
    [old, config].every((other) => !isDeepStrictEqual(valueAt(other, path), valueAt(wanted, path))),
  );
}

function initialSettings(content: string): JsonRecord {
  return mapAt(readYaml(content, PATHS.member).map ?? {}, ['bootstrap', 'dcs']);
}
