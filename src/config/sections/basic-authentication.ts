import type { Redacted } from '../../core/model/redacted.ts';
import { type LocalSetting, plainSection } from '../settings/declaration.ts';
import { secret, text } from '../settings/kinds.ts';

export interface BasicAuthentication {
  readonly username: string;
  readonly password: Redacted<string>;
}

/** The `authentication` map of `restapi` and `ctl`. `env` is the first part of its variables' names. */
export function basicAuthentication(env: string, description: string): LocalSetting<BasicAuthentication | undefined> {
  return plainSection({
    username: text({ key: 'username', env: `${env}_USERNAME`, isRequired: true, description: 'User name.' }),
    password: secret({ key: 'password', env: `${env}_PASSWORD`, isRequired: true, description: 'Password.' }),
  })({ key: 'authentication', description });
}
