// What the copy needs beyond pg_dump's output, so that the application behaves as it did at the source.
import { reachedBy } from '../../admin/roles/catalog.ts';
import type { Query } from '../../feature.ts';
import { AUTH_USER } from '../../routing/pgbouncer/auth-sql.ts';
import type { ImportRequest } from '../api.ts';
import { ifAny } from '../lists.ts';
import type { FixedPath } from '../load/path-guesses.ts';
import { guessNotes, lastingNotes } from '../load/path-notes.ts';
import { readFixedPaths, readGuesses, RESTRICTS_REFRESH_SINCE } from '../load/search-path.ts';
import { EXTENSION_SCHEMAS, PROVIDER_ROLE } from '../source/providers.ts';
import { readRowSecurity } from '../source/row-security.ts';
import { SCHEMAS } from '../source/signature.ts';
import type { Survey } from '../source/survey.ts';
import { sourcePlace, startupSettings } from '../source/url.ts';
import { refuseAdministered, rolesOf } from '../staging/administered.ts';
import type { Destination } from '../staging/destination.ts';
import { asSuperuser, type Primary } from '../target.ts';
import { type Grants, readGrants } from './grants.ts';
import { planSettings, type StoredSetting } from './settings-plan.ts';
import { readSessionSettings, readStoredSettings } from './settings.ts';
import { type Closed, closedNames, closedToGroups, liftedBy } from './unfiltered.ts';

export interface Adaptations {
  readonly settings: readonly StoredSetting[];
  readonly fixedPaths: readonly FixedPath[];
  /** Those of `fixedPaths` that only the load needs. */
  readonly temporaryPaths: readonly FixedPath[];
  readonly grants: Grants;
  readonly closed: readonly Closed[];
  /** The views and functions that row security would no longer limit. */
  readonly lifted: readonly string[];
  readonly notes: readonly string[];
}

interface Sides {
  readonly request: ImportRequest;
  readonly survey: Survey;
  readonly destination: Destination;
}

const ROLES_WITH_SCHEMA = `select rolname from pg_roles join pg_namespace n on nspname = rolname where rolcanlogin and n.oid in ${SCHEMAS}`;

function ordinaryRoles({ catalog, groups }: Destination): readonly string[] {
  const existing = catalog.roles.filter(
    ({ name, attributes }) => name !== AUTH_USER && !attributes.includes('SUPERUSER'),
  );
  return [...existing, ...groups].map(({ name }) => name);
}

async function readUnfiltered(
  source: Query,
  { signature, exclusions }: Survey,
  { catalog, owner }: Destination,
): Promise<Pick<Adaptations, 'closed' | 'lifted' | 'notes'>> {
  const excluded = exclusions.objects.map(({ id }) => id);
  const security = await readRowSecurity(source, signature.omittedSchemas, excluded);
  const { relations, routines } = liftedBy(security, [...reachedBy(catalog, owner)]);
  const closed = closedToGroups(security);
  const notes = ifAny(
    closedNames(closed),
    (names) =>
      `These bypass row security, so the read-write and read-only users cannot use them until you grant them: ${names}.`,
  );
  return { closed, lifted: [...relations, ...routines], notes };
}

export async function readAdaptations(
  primary: Primary,
  source: Query,
  { request, survey, destination }: Sides,
): Promise<Adaptations> {
  const { user } = survey;
  const place = sourcePlace(request);
  const ownRoles = ordinaryRoles(destination);
  const storedHere = await asSuperuser(primary, (query) => readStoredSettings(query, destination.database));
  const settings = planSettings({
    user,
    ownRoles,
    startup: startupSettings(request),
    source: {
      session: await readSessionSettings(primary, place),
      stored: await readStoredSettings(source, place.database, user),
    },
    here: {
      session: await readSessionSettings(primary, primary.place),
      stored: storedHere.filter(({ role }) => role === null || ownRoles.includes(role)),
    },
    rolesWithSchema: (await source(ROLES_WITH_SCHEMA, [survey.signature.omittedSchemas]))
      .map(({ rolname }) => String(rolname))
      .filter((name) => name === user || !PROVIDER_ROLE.test(name)),
    extensionSchemas: EXTENSION_SCHEMAS.filter((name) => survey.extensions.some(({ schema }) => schema === name)),
  });
  const refreshes = destination.version >= RESTRICTS_REFRESH_SINCE;
  const excluded = new Set(survey.exclusions.objects.map(({ id }) => id));
  const pathsFor = async (checks: boolean): Promise<readonly FixedPath[]> =>
    (await readFixedPaths(source, settings.searchPath, { checks, refreshes }, survey.signature.omittedSchemas)).filter(
      ({ id }) => !excluded.has(id),
    );
  const fixedPaths = await pathsFor(true);
  const lasting = request.follow === true ? fixedPaths : await pathsFor(false);
  const lastingIds = new Set(lasting.map(({ id }) => id));
  const grants = await readGrants(source, survey, ownRoles, request.keep_grants === true);
  if (request.allow_administered !== true) refuseAdministered([...rolesOf(destination), ...grants.roles], destination);
  const { notes: aboutRows, ...unfiltered } = await readUnfiltered(source, survey, destination);
  const guesses = await readGuesses(source, settings.searchPath, { loading: fixedPaths, lasting });
  const aboutPaths = [...guessNotes(guesses), ...lastingNotes(lasting)].map(
    (note) => `${note.charAt(0).toUpperCase()}${note.slice(1)}.`,
  );
  return {
    settings: settings.carried,
    fixedPaths,
    temporaryPaths: fixedPaths.filter(({ id }) => !lastingIds.has(id)),
    grants,
    ...unfiltered,
    notes: [
      ...settings.notes,
      ...aboutPaths,
      ...grants.notes,
      ...aboutRows,
      ...destination.warnings.map((text) => `Warning: ${text}.`),
    ],
  };
}
