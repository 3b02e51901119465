// Whether a member of a standby cluster can hold and start a clone of another major version.
import { randomUUID } from 'node:crypto';
import { statfs } from 'node:fs/promises';
import { resolve } from 'node:path';
import { sizeText } from '../../../core/model/units.ts';
import { UPGRADE_ERRORS } from '../../../errors/features/upgrade.ts';
import type { Problem } from '../../../errors/problem.ts';
import { directoryVersion } from '../../../postgres/access/data/data-directory.ts';
import { Refusal } from '../../../system/refusal.ts';
import { type Instance, localInstance } from '../../copies/instance.ts';
import { refusedSettings } from '../../copies/server-settings.ts';
import { readFacts } from '../check/facts.ts';
import { checkMember } from '../check/member-check.ts';
import { refusalOf } from '../check/review.ts';

const SQL_MS = 30_000;
const SIZES = `SELECT pg_tablespace_location(oid) AS location, sum(pg_tablespace_size(oid))::float8 AS bytes FROM pg_tablespace GROUP BY 1`;
const { layout, slot, notReady, ownArchive } = UPGRADE_ERRORS;
/** What matters only to an upgrade in place. */
const IN_PLACE = new Set<string>([layout, slot, notReady, ownArchive].map(({ code }) => code));

/** Returns warnings, and throws Refusal. Only a running member can say what its databases need. */
export async function checkStandby(next: Instance): Promise<readonly string[]> {
  const { context, member, binaries, dataDir, signal } = next;
  const to = binaries.majorVersion;
  const detail = await refusedSettings(next);
  if (detail !== undefined) throw new Refusal(UPGRADE_ERRORS.settings({ member: context.name, version: to, detail }));
  if (member.status()?.state !== 'running' || (await directoryVersion(dataDir)) === to) return [];
  const old = await localInstance(context, signal);
  const { template, extensions, libraries } = await readFacts(old);
  const needs = { template, extensions: [...extensions], libraries: [...libraries], bytes: 0 };
  const report = await checkMember(old, { step: 'check', id: randomUUID(), to, bin_dir: binaries.dir, ...needs });
  const problems = [...report.problems.filter(({ code }) => !IN_PLACE.has(code)), ...(await spaceProblems(old))];
  if (problems.length > 0) throw new Refusal(refusalOf(problems));
  return report.warnings;
}

/** The old data stays beside the clone. */
async function spaceProblems({ member, dataDir, context }: Instance): Promise<readonly Problem[]> {
  const problems: Problem[] = [];
  const remedy = 'free some space, or start all members with the new programs and empty data directories';
  for (const { location, bytes } of await member.sql({ timeoutMs: SQL_MS }, (query) => query(SIZES))) {
    const dir = resolve(dataDir, String(location));
    const needed = Number(bytes);
    const { bavail, bsize } = await statfs(dir);
    const reason = `${dir} has ${sizeText(bavail * bsize)} free, and the clone needs ${sizeText(needed)}`;
    if (bavail * bsize < needed) problems.push(UPGRADE_ERRORS.layout({ member: context.name, reason, remedy }));
  }
  return problems;
}
