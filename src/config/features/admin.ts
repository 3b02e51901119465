import { plainSection } from '../settings/declaration.ts';
import { absolutePath } from '../settings/kinds.ts';

const CERTIFICATE = plainSection({
  certFile: absolutePath({ key: 'certfile', isRequired: true, description: 'Certificate, in PEM format.' }),
  keyFile: absolutePath({ key: 'keyfile', description: 'Private key, if it is not in certfile.' }),
  caFile: absolutePath({ key: 'cafile', description: 'CA file that a new certificate is checked against.' }),
});

const filesOf = (key: string, program: string) =>
  CERTIFICATE({
    key,
    fromEtcd: 'never',
    description: `Certificate of ${program} on this machine, for "kornakctl tls".`,
  });

export const ADMIN_SETTINGS = plainSection({
  etcd: filesOf('etcd', 'the etcd server'),
  pgbackrest: filesOf('pgbackrest', 'a pgBackRest server'),
})({
  key: 'admin',
  default: {},
  description: "Certificates that are renewed together with the member's own.",
});
