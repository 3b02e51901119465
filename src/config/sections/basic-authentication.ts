import { Redacted } from '../../core/model/redacted.ts';
import { InvalidValue, kind, section } from '../settings/declaration.ts';
import { fileOf, parseCredential } from '../settings/kinds.ts';

export interface BasicAuthentication {
  readonly username: string;
  readonly password: Redacted<string>;
}

/** As in Patroni, either part may be empty. Both are sent in base64, so any character is safe. */
const name = kind({ types: ['text'] }, parseCredential);
const password = kind(
  { types: ['text'], isSecret: true },
  (value, place) => new Redacted(parseCredential(value, place)),
);

/** The two ways to give credentials in `restapi` and `ctl`. `env` is the first part of the variables' names. */
export function basicAuthentication(env: string, description: string) {
  const settings = {
    username: name({ key: 'username', env: `${env}_USERNAME`, isRequired: true, description: 'User name.' }),
    password: password({ key: 'password', env: `${env}_PASSWORD`, isRequired: true, description: 'Password.' }),
  };
  const ignored = { passwordFile: fileOf(settings.password) };
  return {
    authentication: section(settings, { ignored, finish: (values) => values })({ key: 'authentication', description }),
    auth: kind(
      { types: ['text'], isSecret: true },
      parsePair,
    )({
      key: 'auth',
      description: 'The same credentials as user:password. If both are set, authentication is used.',
    }),
  };
}

function parsePair(value: unknown): BasicAuthentication {
  if (typeof value !== 'string' || !value.includes(':')) throw new InvalidValue("must be 'user:password', in quotes");
  const colon = value.indexOf(':');
  return { username: value.slice(0, colon), password: new Redacted(value.slice(colon + 1)) };
}
