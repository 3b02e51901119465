// Decides whether an import can start, and what the operator must know first. Pure.
import { namesText } from '../../core/basics/first-few.ts';
import { sizeText } from '../../core/model/units.ts';
import { IMPORT_ERRORS } from '../../errors/features/import.ts';
import type { Problem } from '../../errors/problem.ts';
import type { Adaptations } from './adapt/adaptations.ts';
import type { ImportPlan, ImportRequest, NodeReport } from './api.ts';
import type { Preview } from './check/preview.ts';
import { ifAny } from './lists.ts';
import { type Obstacle, obstaclesText } from './source/exclusions.ts';
import { PROVIDER_ROLE } from './source/providers.ts';
import type { Survey } from './source/survey.ts';
import { sourceText } from './source/url.ts';
import type { Destination } from './staging/destination.ts';

export interface Findings {
  readonly request: ImportRequest;
  readonly survey: Survey;
  readonly skipped: Preview;
  readonly adaptations: Adaptations;
  /** The objects that need something that is left out. */
  readonly dependents: readonly Obstacle[];
  readonly destination: Destination;
  readonly nodes: readonly NodeReport[];
  /** Why the source refuses a replication connection. */
  readonly replicationError: string | undefined;
  /** Why a finish could not stop the writes now. That can change while the copy runs, so it does not prevent the start. */
  readonly writers: readonly string[];
}

/** From this version on, a subscription applies changes as each table's owner. */
export const FOLLOWS_SINCE = 16;
/** These extensions keep their own catalogs, which a copy of the tables would not match. */
const UNSUPPORTED_EXTENSIONS = new Set(['timescaledb', 'citus']);

/** The options of CREATE DATABASE. */
export function localeFor({ locale }: ImportRequest, survey: Survey, version: number): ImportPlan['locale'] {
  const chosen = locale === undefined ? survey.locale : { ENCODING: 'UTF8', LC_COLLATE: locale, LC_CTYPE: locale };
  return { ...(version >= 15 && { LOCALE_PROVIDER: 'libc' }), ...chosen };
}

export function localeText(options: ImportPlan['locale']): string {
  return `${options['ENCODING']}, ${options['ICU_LOCALE'] ?? options['BUILTIN_LOCALE'] ?? options['LC_COLLATE']}`;
}

export function reviewImport(findings: Findings): ImportPlan {
  const { request, survey, skipped, destination, nodes } = findings;
  const { database, owner, version } = destination;
  const locale = localeFor(request, survey, version);
  const extensions = survey.extensions.map(({ name }) => name);
  const follows = request.follow === true;
  return {
    source: sourceText(request),
    source_version: survey.version,
    database,
    version,
    owner,
    bytes: survey.bytes,
    tables: survey.tables.length,
    locale,
    extensions,
    nodes,
    left_out: [...leftOut(survey), ...skipped.left_out],
    source_changes: follows ? sourceChanges(survey) : [],
    notes: [
      ...skipped.notes,
      ...generalNotes(findings, localeText(locale)),
      ...(follows ? followNotes(findings) : [snapshotNote(survey)]),
    ],
    cluster_file: clusterFileLines(database, locale['LC_COLLATE'] ?? 'C', extensions),
    problems: [
      ...copyProblems(findings),
      ...objectProblems(findings),
      ...skipped.problems,
      ...(follows ? followProblems(findings) : []),
      ...nodes.flatMap(({ problems }) => problems),
    ],
  };
}

/** Setup creates only UTF-8 databases, but installs a locale with all of its encodings. */
export function setupLocale(locale: string): string | undefined {
  return /^(C|POSIX)(\.|$)/.test(locale) ? undefined : locale.replace(/^([^.@]*)[^@]*/, '$1.UTF-8');
}

function clusterFileLines(database: string, locale: string, extensions: readonly string[]): readonly string[] {
  const keys = [
    ...(setupLocale(locale) === undefined ? [] : [`    locale: ${setupLocale(locale)}`]),
    ...(extensions.length === 0 ? [] : [`    extensions: [${extensions.join(', ')}]`]),
  ];
  return keys.length === 0 ? [] : ['databases:', `  ${database}:`, ...keys];
}

function leftOut({ usedRoles, omittedExtensions, signature, omittedObjects, exclusions }: Survey): readonly string[] {
  return [
    ...ifAny(
      usedRoles.filter((name) => !PROVIDER_ROLE.test(name)),
      (names) => `roles, with their passwords and memberships: ${names}`,
    ),
    ...ifAny(
      usedRoles.filter((name) => PROVIDER_ROLE.test(name)),
      (names) => `the provider's roles: ${names}`,
    ),
    ...omittedExtensions.map((name) => `extension ${name}`),
    ...signature.omittedSchemas.map((name) => `schema ${name}`),
    ...omittedObjects,
    ...new Set(exclusions.objects.flatMap(({ name, isListed }) => (isListed ? name : []))),
  ];
}

function generalNotes({ request, survey, destination, adaptations }: Findings, locale: string): readonly string[] {
  const original = localeText(survey.locale);
  const existing = destination.locale && localeText(destination.locale);
  return [
    ...(original === locale ? [] : [`The source has ${original}, so text may sort differently here.`]),
    ...((existing ?? locale) === locale
      ? []
      : [`The empty database has ${existing}. It is replaced by one with ${locale}.`]),
    ...ifAny(
      survey.secured,
      (names) =>
        `Row security policies are kept on ${names}. Unless a table forces them, they do not bind ${destination.owner}, ` +
        'which will own every view and function too. Connect as a read-write user where they must apply.',
    ),
    ...ifAny(
      survey.policyRoles,
      (names) =>
        `Policies for ${names} will allow or restrict only this cluster's roles of those names, and their members.`,
    ),
    ...ifAny(
      request.keep_grants === true ? [] : survey.privateRoutines,
      (names) => `Only the owner can run these SECURITY DEFINER functions until you grant them: ${names}.`,
    ),
    ...(survey.closesRoutines
      ? ['As at the source, PUBLIC cannot run the functions that the owner creates later.']
      : []),
    ...ifAny(
      request.lift_row_security === true ? adaptations.lifted : [],
      (names) => `Row security no longer limits these through their owners: ${names}.`,
    ),
    ...ifAny(survey.unlogged, (names) => `These tables are unlogged, so a failover empties them: ${names}.`),
    ...adaptations.notes,
    'During the copy, ALTER TABLE and TRUNCATE wait at the source, as they do for pg_dump. Run no migrations.',
  ];
}

function snapshotNote({ otherSessions }: Survey): string {
  return `Writes after the copy starts are not imported: stop the application, or use --follow. Other sessions at the source: ${otherSessions}.`;
}

function followNotes({ survey: { tables, populatedViews, partitioned }, writers }: Findings): readonly string[] {
  const late = tables.flatMap(({ name, unpublished, bytes }) =>
    unpublished === null ? [] : `${name} (${unpublished}, ${sizeText(bytes)})`,
  );
  return [
    ...writers.map((reason) => `--finish will refuse for as long as it cannot stop the writes: ${reason}.`),
    ...ifAny(
      partitioned,
      (names) =>
        `A partition that the source adds to ${names} does not replicate, so --finish copies it while writes are stopped. ` +
        'One that it drops is dropped here too. One that it only detaches blocks the finish.',
    ),
    ...ifAny(
      late,
      (names) => `These tables cannot replicate, so --finish copies them while writes are stopped: ${names}.`,
    ),
    ...ifAny(
      populatedViews,
      (names) => `--finish refreshes these materialized views while writes are stopped: ${names}.`,
    ),
    "The source's password is stored in this cluster until the cleanup, and so in its backups.",
  ];
}

function sourceChanges({ tables, slotLimit, user }: Survey): readonly string[] {
  const limit = slotLimit === null ? 'without a limit, since max_slot_wal_keep_size is not set' : `up to ${slotLimit}`;
  return [
    `a publication of the ${tables.filter(({ unpublished }) => unpublished === null).length} tables that can replicate; no table is altered`,
    `a replication slot, which retains WAL that has not been imported, ${limit}`,
    'at --finish: default_transaction_read_only is set for the database, and its sessions are ended',
    `at --finish: CONNECT is revoked, except from ${user}, replication users and the provider's roles; the application should use another login`,
  ];
}

function copyProblems({ request, survey, destination: { version, catalog, groups } }: Findings): readonly Problem[] {
  const { user } = survey;
  const known = new Set([...catalog.roles, ...groups].map(({ name }) => name));
  const unknown = [
    ...(request.exclude_schemas ?? []).filter((name) => !survey.signature.omittedSchemas.includes(name)),
    ...(request.exclude_extensions ?? []).filter((name) => !survey.omittedExtensions.includes(name)),
  ];
  return [
    ...(survey.version > version ? [IMPORT_ERRORS.newerSource({ source: survey.version, target: version })] : []),
    ...ifAny(unknown, (names) => IMPORT_ERRORS.usage({ reason: `the source has no ${names} to exclude` })),
    ...ifAny(survey.unreadable, (objects) => IMPORT_ERRORS.unreadable({ user, objects })),
    ...ifAny(survey.filtered, (tables) => IMPORT_ERRORS.rowsHidden({ user, tables })),
    ...ifAny(
      survey.policyRoles.filter((name) => !known.has(name) && !name.startsWith('pg_')),
      (roles) => IMPORT_ERRORS.policyRoles({ roles }),
    ),
    ...ifAny(survey.untrustedRoutines, (names) =>
      IMPORT_ERRORS.unsupported({ what: `code that only a superuser may create: ${names}` }),
    ),
    ...survey.extensions
      .filter(({ name }) => UNSUPPORTED_EXTENSIONS.has(name))
      .map(({ name }) => IMPORT_ERRORS.unsupported({ what: `the extension ${name}` })),
  ];
}

function objectProblems({ request, survey, adaptations, dependents }: Findings): readonly Problem[] {
  return [
    ...ifAny(request.lift_row_security === true ? [] : adaptations.lifted, (objects) =>
      IMPORT_ERRORS.rowSecurityLifted({ objects }),
    ),
    ...ifAny(survey.exclusions.unknown, (names) => IMPORT_ERRORS.notExcludable({ names })),
    ...(dependents.length === 0 ? [] : [IMPORT_ERRORS.objectsFail({ objects: obstaclesText(dependents) })]),
  ];
}

function followProblems({ survey, destination, replicationError }: Findings): readonly Problem[] {
  const obstacles: readonly (readonly [applies: boolean, reason: string, remedy: string])[] = [
    [
      destination.version < FOLLOWS_SINCE,
      `this cluster runs PostgreSQL ${destination.version}, where a subscription would run the source's code as a superuser`,
      `upgrade it to ${FOLLOWS_SINCE} or later with "kornakctl upgrade"`,
    ],
    [
      destination.freeWorkers < 1,
      'this cluster has no free replication worker',
      'raise max_logical_replication_workers',
    ],
    [survey.isStandby, 'it is a standby', "use its primary's address"],
    [
      survey.walLevel !== 'logical',
      `its wal_level is ${survey.walLevel}`,
      'set wal_level = logical (on RDS, rds.logical_replication = 1) and restart it',
    ],
    [
      replicationError !== undefined,
      replicationError ?? '',
      'give the user REPLICATION (on RDS, the role rds_replication)',
    ],
    [survey.freeSlots < 2, 'it has fewer than two free replication slots', 'raise its max_replication_slots'],
    [
      !survey.isOwner,
      `user "${survey.user}" does not own the database, and so cannot make it read-only`,
      "grant the owner's role to the user",
    ],
    [survey.largeObjects > 0, 'it has large objects, which do not replicate', 'move them to bytea columns'],
    [
      survey.replicaTriggers.length > 0,
      `triggers with ENABLE ALWAYS or ENABLE REPLICA would fire again here, on ${namesText(survey.replicaTriggers)}`,
      'change them with ALTER TABLE ... ENABLE TRIGGER',
    ],
  ];
  return obstacles.flatMap(([applies, reason, remedy]) =>
    applies ? IMPORT_ERRORS.cannotFollow({ reason, remedy }) : [],
  );
}
