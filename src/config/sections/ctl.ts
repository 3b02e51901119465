import { section, type ValuesOf } from '../settings/declaration.ts';
import { fileOf, flag, secret, text } from '../settings/kinds.ts';
import { basicAuthentication } from './basic-authentication.ts';

const SETTINGS = {
  ...basicAuthentication(
    'CTL',
    'Credentials sent with requests. The default is restapi.authentication, or else the derived login.',
  ),
  isInsecure: flag({
    key: 'insecure',
    env: 'CTL_INSECURE',
    default: false,
    description: 'kornakctl does not verify server certificates. With certfile, it skips only the host name check.',
  }),
  caFile: text({
    key: 'cacert',
    env: 'CTL_CACERT',
    description:
      'CA file for verifying server certificates. The default is restapi.cafile. Agents use it only with certfile or kornak.verify_peers.',
  }),
  certFile: text({ key: 'certfile', env: 'CTL_CERTFILE', description: 'Client certificate, in PEM format.' }),
  keyFile: text({ key: 'keyfile', env: 'CTL_KEYFILE', description: 'Private key, if it is not in certfile.' }),
  keyPassword: secret({
    key: 'keyfile_password',
    env: 'CTL_KEYFILE_PASSWORD',
    description: 'Passphrase of the private key.',
  }),
};

/** How the agent and kornakctl connect to the REST API of members. */
export type CtlAccess = Omit<ValuesOf<typeof SETTINGS>, 'auth'>;

export const CTL = section(SETTINGS, {
  ignored: { keyPasswordFile: fileOf(SETTINGS.keyPassword) },
  finish: ({ auth, ...values }): CtlAccess => ({ ...values, authentication: values.authentication ?? auth }),
})({
  key: 'ctl',
  default: {},
  description: "Client settings for requests to members' REST APIs.",
});

/** Fills in what `ctl` inherits from `restapi`. */
export function ctlAccess(ctl: CtlAccess, restapi: Pick<CtlAccess, 'authentication' | 'caFile'>): CtlAccess {
  return { ...ctl, authentication: ctl.authentication ?? restapi.authentication, caFile: ctl.caFile ?? restapi.caFile };
}
