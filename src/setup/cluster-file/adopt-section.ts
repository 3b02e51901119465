// The cluster file's section for a database that existed before setup.
import { InvalidValue, kind, plainSection } from '../../config/settings/declaration.ts';
import { flag, freeMap, oneOf, parseText } from '../../config/settings/kinds.ts';
import { listOf } from './value-kinds.ts';

/** As a number, it would be rounded. */
const systemIdentifier = kind({ types: ['text'] }, (value) => {
  if (typeof value === 'string' && /^\d{10,20}$/.test(value)) return value;
  throw new InvalidValue('must be the digits that pg_controldata shows, in quotes');
});

function parsePackage(value: unknown): string {
  const name = parseText(value);
  if (!/^[a-z\d][a-z\d.+-]*[a-z\d]$/.test(name)) throw new InvalidValue('must be the name of a Debian package');
  return name;
}

export const ADOPT_SECTION = plainSection({
  systemId: systemIdentifier({
    key: 'system_identifier',
    isRequired: true,
    example: "system_identifier: '7431234567890123456'",
    description: 'Identifies the database to adopt.',
  }),
  restart: oneOf(
    'switchover',
    'in-place',
  )({ key: 'restart', default: 'switchover', description: 'How the adoption restarts the primary, if both are safe.' }),
  replacesCertificate: flag({
    key: 'replace_certificate',
    default: false,
    description: "The clients accept a server certificate from setup's CA.",
  }),
  hasRestTls: flag({ key: 'rest_tls', default: true, description: 'False keeps HTTP for existing health checks.' }),
  packages: listOf(parsePackage)({ key: 'packages', default: [], description: 'Further packages for every node.' }),
  member: freeMap({
    key: 'member',
    default: {},
    description: "Merged into every member's file. Write each secret as {secret: NAME}.",
  }),
})({ key: 'adopt', description: 'Written by "setup init --from". With it, setup never creates a new database.' });

export type AdoptSpec = NonNullable<ReturnType<typeof ADOPT_SECTION.decode>>;
