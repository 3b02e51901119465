// Who can decrypt the copy of the secrets that is kept in git.
import { InvalidValue, kind, plainSection } from '../../config/settings/declaration.ts';
import { parseMap } from '../../config/settings/kinds.ts';
import { parseName } from './value-kinds.ts';

export interface Recipient {
  readonly name: string;
  /** An age public key. */
  readonly key: string;
}

/** X25519 keys, which every version of the age program supports. */
const PUBLIC_KEY = /^age1[a-z\d]{58}$/;

const recipients = kind({ types: ['map'] }, (value): readonly Recipient[] =>
  Object.entries(parseMap(value)).map(([written, key]) => {
    const name = parseName(written);
    if (typeof key === 'string' && PUBLIC_KEY.test(key)) return { name, key };
    throw new InvalidValue(
      `must give ${name} a public key from age-keygen, which starts with age1 and has 62 characters; private keys and SSH keys do not work`,
    );
  }),
);

export const SECRETS_SECTION = plainSection({
  recipients: recipients({
    key: 'recipients',
    description:
      'The age public key of each operator and CI job, by name. Setup encrypts the secrets for them in CLUSTER.secrets.age, which you can commit.',
  }),
})({ key: 'secrets', default: {}, description: 'Sharing the secrets through git.' });

/** The names of those whose key none of the `others` has. */
export function recipientsOnlyIn(some: readonly Recipient[], others: readonly Recipient[]): readonly string[] {
  return some.filter(({ key }) => !others.some((other) => other.key === key)).map(({ name }) => name);
}

/** Says who gains and who loses access to the secrets. */
export function* recipientLines(before: readonly Recipient[], after: readonly Recipient[]): Generator<string> {
  const added = recipientsOnlyIn(after, before);
  const removed = recipientsOnlyIn(before, after);
  if (added.length > 0) yield `New recipients, who can read all secrets: ${added.join(', ')}.`;
  if (removed.length > 0)
    yield `Removed recipients: ${removed.join(', ')}. Their keys still open earlier commits, so run "kornakctl setup replace-secrets" next.`;
}
