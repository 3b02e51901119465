// The apt repositories that setup adds to the hosts.
import { InvalidValue, kind, plainSection } from '../../config/settings/declaration.ts';
import { parseText } from '../../config/settings/kinds.ts';

export interface AptSpec {
  /** The URL of apt.postgresql.org or its mirror. */
  readonly postgresql: string | undefined;
  /** `key` is an ASCII-armored OpenPGP public key. */
  readonly kornak: { readonly url: string; readonly key: string } | undefined;
}

const POSTGRESQL_URL = 'https://apt.postgresql.org/pub/repos/apt';
const ARMORED_KEY =
  /^-----BEGIN PGP PUBLIC KEY BLOCK-----\n(?:\w+: .*\n)*\n*((?:[A-Za-z\d+/=]+\n)+)-----END PGP PUBLIC KEY BLOCK-----$/;

/** Plain HTTP is safe here, because apt checks the signature. */
function parseUrl(value: unknown): string {
  const url = parseText(value);
  if (/^\w+:\/\/[^/]*@/.test(url))
    throw new InvalidValue('must not contain a login; put that in /etc/apt/auth.conf.d on the hosts');
  if (!/^(https?:\/\/|file:\/)[\w.:/~%+@[\]-]+$/.test(url) || !URL.canParse(url))
    throw new InvalidValue('must be an https, http or file URL, without spaces or a query');
  return url.replace(/\/+$/, '');
}

/** Removes indentation and headers such as Comment. */
function parsePublicKey(value: unknown): string {
  const lines = typeof value === 'string' ? value.trim().split('\n') : [];
  const body = ARMORED_KEY.exec(lines.map((line) => line.trim()).join('\n'))?.[1];
  if (body === undefined)
    throw new InvalidValue(
      'must be one PGP PUBLIC KEY BLOCK; write "key: |", and indent the lines of kornak.asc below it',
    );
  return `-----BEGIN PGP PUBLIC KEY BLOCK-----\n\n${body}-----END PGP PUBLIC KEY BLOCK-----`;
}

const repositoryUrl = kind({ types: ['text'] }, parseUrl);
const publicKey = kind({ types: ['text'] }, parsePublicKey);
const postgresqlUrl = kind({ types: ['boolean', 'text'] }, (value) => {
  if (typeof value !== 'boolean') return parseUrl(value);
  return value ? POSTGRESQL_URL : undefined;
});

export const APT_SECTION = plainSection({
  postgresql: postgresqlUrl({
    key: 'postgresql',
    example: 'true',
    description:
      'true adds apt.postgresql.org, for a version or an extension that the distribution lacks. A URL adds a mirror of it.',
  }),
  kornak: plainSection({
    url: repositoryUrl({ key: 'url', isRequired: true, description: 'The URL of the directory that contains dists.' }),
    key: publicKey({ key: 'key', isRequired: true, description: 'Its public key: the text of kornak.asc.' }),
  })({ key: 'kornak', description: 'A signed repository from which the hosts install and update Kornak.' }),
})({ key: 'apt', default: {}, description: 'Further apt repositories for the nodes and proxy hosts.' });
