import { plainSection } from '../settings/declaration.ts';
import { absolutePath } from '../settings/kinds.ts';

export const MONITOR_SETTINGS = plainSection({
  etcdLog: absolutePath({
    key: 'etcd_log',
    fromEtcd: 'never',
    description:
      "etcd's log file on this host, for kornakctl logs. The default is /var/log/etcd.log, then the journal.",
  }),
  haproxyLog: absolutePath({
    key: 'haproxy_log',
    fromEtcd: 'never',
    description:
      "HAProxy's log file on this host, for kornakctl logs. The default is /var/log/haproxy.log, then the journal.",
  }),
})({
  key: 'monitor',
  default: {},
  description: 'Statistics, logs and doctor.',
});
