import { NAMED_MAX } from '../../core/basics/first-few.ts';
import { isRecord } from '../../core/basics/json-record.ts';
import type { SettingMap } from '../../core/settings/read-settings.ts';
import { locate, valueAt } from '../sources/config-document.ts';
import { isMethodSection } from '../decode/decode-methods.ts';
import { finding, type Path } from '../finding.ts';
import { KNOWN_KEYS, type KeyTree, type KnownKey, OPEN_SECTIONS } from '../settings/known-keys.ts';
import { nearestName } from '../../core/settings/nearest-name.ts';
import { looksLikeSecurity, UNKNOWN_SECURITY_KEY } from './security-keys.ts';
import { suggestedKey, UNKNOWN_KEY } from './suggested-key.ts';
import { type Report, warn } from '../report.ts';

/** Reports keys that have no effect because they are unknown or misplaced. */
export function reviewKeys(report: Report): void {
  const unknown = unknownKeys(report);
  const isSecurity = new Set(unknown.filter((key) => isSecurityKey(key, report)));
  reportUnknown([...isSecurity], 'unknownSecurityKey', report);
  reportUnknown(
    unknown.filter((key) => !isSecurity.has(key) && !isAllowed(key)),
    'unknownKey',
    report,
  );
}

/** Only the unknown keys that look like security settings, and only in these top-level sections. */
export function reviewSecurityKeys(report: Report, sections: readonly string[]): void {
  const unknown = unknownKeys({ ...report, findings: [] }).filter(({ path }) => sections.includes(path[0] ?? ''));
  reportUnknown(
    unknown.filter((key) => isSecurityKey(key, report)),
    'unknownSecurityKey',
    report,
  );
}

function unknownKeys(report: Report): readonly Unknown[] {
  const unknown: Unknown[] = [];
  reviewLevel({ path: [], tree: KNOWN_KEYS, map: report.document.map }, unknown, report);
  return unknown;
}

interface Unknown {
  readonly path: Path;
  readonly siblings: KeyTree;
}

interface Level {
  readonly path: Path;
  readonly tree: KeyTree;
  readonly map: SettingMap;
}

function reviewLevel({ path, tree, map }: Level, found: Unknown[], report: Report): void {
  for (const [key, value] of Object.entries(map)) {
    const below = [...path, key];
    const known = Object.hasOwn(tree, key) ? tree[key] : undefined;
    if (known === undefined && isMethodSection(below, report)) continue;
    if (known === undefined) found.push({ path: below, siblings: tree });
    else if (known.use === 'shared') reviewShared(below, known, report);
    else if (known.inner !== undefined && isRecord(value)) {
      reviewLevel({ path: below, tree: known.inner, map: value }, found, report);
    }
  }
}

function reviewShared(path: Path, known: KnownKey, report: Report): void {
  const value = valueAt(report.document, path);
  if (value === null || value === known.fallback) return;
  warn(report, 'clusterWideSetting', {
    path,
    reason: "has no effect in a member's file: it is cluster-wide",
    remedy: 'set it with kornakctl edit-config, or in bootstrap.dcs for a new cluster',
  });
}

/** A misspelling may hide the security-related word, so the nearest known key counts too. */
function isSecurityKey({ path, siblings }: Unknown, report: Report): boolean {
  const key = path.at(-1) ?? '';
  if (path[0] === 'tags') return false;
  if (looksLikeSecurity(key, valueAt(report.document, path))) return true;
  return (
    nearestName(
      key,
      Object.keys(siblings).filter((name) => looksLikeSecurity(name)),
    ) !== undefined
  );
}

/** An open section may have any key that does not look like a misspelling. */
function isAllowed({ path, siblings }: Unknown): boolean {
  const isOpen = OPEN_SECTIONS.includes(path.slice(0, -1).join('.'));
  return isOpen && nearestName(path.at(-1) ?? '', Object.keys(siblings)) === undefined;
}

function reportUnknown(unknown: readonly Unknown[], kind: 'unknownKey' | 'unknownSecurityKey', report: Report): void {
  const reason = kind === 'unknownKey' ? UNKNOWN_KEY : UNKNOWN_SECURITY_KEY;
  for (const { path, siblings } of unknown.slice(0, NAMED_MAX)) {
    const remedy = suggestedKey(path, siblings, KNOWN_KEYS);
    // Omit the value, which may be a password under a misspelled key.
    const location = locate(report.document, path);
    report.findings.push(finding({ kind, path, reason, remedy, location, severity: 'warning' }));
  }
  const [next] = unknown.slice(NAMED_MAX);
  if (next === undefined) return;
  const more = `and ${unknown.length - NAMED_MAX} more keys are unknown and have no effect`;
  const location = locate(report.document, next.path);
  report.findings.push(finding({ kind: 'moreWarnings', path: [], reason: more, location, severity: 'warning' }));
}
