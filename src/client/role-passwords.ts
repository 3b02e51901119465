// The database passwords in a member's file, from which a client derives the REST API's login as the agent does.
import type { Report } from '../config/report.ts';
import { AUTHENTICATION } from '../config/sections/postgresql-roles.ts';
import { type ConfigDocument, mapAt, valueAt } from '../config/sources/config-document.ts';
import { withoutOlderForms } from '../config/sources/older-forms.ts';
import { withSecretFiles } from '../config/sources/secret-files.ts';
import { type DerivedLogin, derivedLogin } from '../system/derived-login.ts';

const SECTION = ['postgresql', 'authentication'];
const PASSWORD_FILES = ['superuser', 'replication'].map((role) => [...SECTION, role, 'password_file']);
const OWN_LOGINS = ['ctl', 'restapi'].flatMap((section) => ['authentication', 'auth'].map((key) => [section, key]));

/** Undefined if the document has no passwords. A mistake in that section is for the agent to report. */
export function loginDerivedFrom({ document }: Report, scope: string | undefined): DerivedLogin | undefined {
  const current = { ...document, map: withoutOlderForms(document.map) };
  const report = { document: current, findings: [] };
  const roles = AUTHENTICATION.decode(mapAt(current, SECTION), { path: SECTION, report });
  return scope === undefined || roles === undefined ? undefined : derivedLogin(scope, roles);
}

/** Reads the roles' password files if the login depends on them. Those that the user may not read are left out. */
export async function withRolePasswords(document: ConfigDocument): Promise<ConfigDocument> {
  const has = (setting: readonly string[]): boolean => (valueAt(document, setting) ?? '') !== '';
  if (OWN_LOGINS.some(has) || !PASSWORD_FILES.some(has)) return document;
  const isWanted = (name: string): boolean => PASSWORD_FILES.some((setting) => setting.join('.') === name);
  return withSecretFiles({ document, findings: [] }, isWanted);
}
