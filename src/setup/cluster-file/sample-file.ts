// The text of the cluster files that `kornakctl setup init` writes.
import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { yamlLines } from '../../config/yaml/yaml-text.ts';
import type { JsonRecord } from '../../core/basics/json-record.ts';
import { SETUP_ERRORS } from '../../errors/features/setup.ts';
import { packageRoot } from '../../system/package-root.ts';
import { Refusal } from '../../system/refusal.ts';
import { shellQuote } from '../../system/shell-quote.ts';
import { accessing } from './accessing.ts';

/** Lets an editor complete and check the file, with the schema of the kornakctl that writes it. */
export const SCHEMA_LINE = `# yaml-language-server: $schema=${pathToFileURL(join(packageRoot(), 'cluster.schema.json')).href}`;

/** Lines that start with `#` and no space are settings that can be uncommented. */
export const SAMPLE_FILE = `${SCHEMA_LINE}
# A Kornak cluster. Only "cluster" and "nodes" are required.
# Review the changes with "kornakctl setup plan FILE", and make them with "kornakctl setup apply FILE".
cluster: my-cluster

# The database hosts, and the IP addresses at which they reach each other.
# The long form is {address: 10.20.0.10, ssh_host: db1.example.com, site: east, tags: {nofailover: true}}.
nodes:
  node-1: 10.20.0.10
  node-2: 10.20.0.11
  node-3: 10.20.0.12

# The account needs a key, and sudo without a password. The defaults come from ~/.ssh/config.
#ssh:
#  user: admin
#  port: 22
#  identity_file: ~/.ssh/id_ed25519

# A new cluster is tuned for its smallest node. The default version is that of the distribution.
#postgresql:
#  version: 15
#  data_dir: /var/lib/postgresql/15/my-cluster
#  workload: oltp # or mixed, analytics
#  synchronous_mode: quorum # the default with three nodes in one site; or on, off
#  require_standby: true # the default with three nodes; false lets the primary commit alone
#  parameters:
#    max_connections: 200

# The default is one database, app, with the user app. Passwords are generated into my-cluster.secrets/users.
#databases:
#  shop: { owner: shop, extensions: [pg_trgm] }
#users:
#  shop: { createdb: true, connection_limit: 150, settings: { statement_timeout: 30s } }
#  reports: { database: shop, access: read-only }

# The default is the /24 of each node that has a private address.
#allowed_clients: [10.20.0.0/24]

# A machine may pause for this long, as in a cloud's live migration, without a failover or a lost session.
# One that loses power is replaced that much later. The default, 0, replaces a silent primary after about a second.
#pause_tolerance: 5s

# etcd runs on the first 1, 3 or 5 nodes. To use your own, replace "hosts" with
# existing: {hosts: [etcd.example.com:2379], cacert: {secret: etcd-ca.crt}}.
#etcd:
#  hosts: { etcd-1: 10.20.0.20, etcd-2: 10.20.0.21, etcd-3: 10.20.0.22 }

# HAProxy and PgBouncer run on every node. "hosts: []" turns them off.
#proxy:
#  hosts: { proxy-1: 10.20.0.30, proxy-2: 10.20.0.31 }
#  virtual_ip: 10.20.0.100 # one address for all clients, moved by keepalived
#  load_balancer: lb.example.com # or a load balancer of yours, in front of the proxies
#  names: [db.example.com]
#  write_port: 5000
#  read_port: 5001
#  max_read_lag: 10 # seconds; a replica that is further behind gets no new connections
#  pool_port: 6432
#  max_clients: 6000
#  pgbouncer: { default_pool_size: 20 }

# {secret: NAME} stands for the contents of the file my-cluster.secrets/NAME beside this file.
#backup:
#  repository:
#    s3:
#      endpoint: s3.eu-central-1.amazonaws.com
#      region: eu-central-1
#      bucket: my-backups
#      key: { secret: s3-key }
#      key_secret: { secret: s3-key-secret }
#  # Without a passphrase or "encrypt: false", a new cluster gets a generated passphrase.
#  retention: { days: 14, monthly: 12, yearly: 7 }
#  second: # has its own schedule, retention and passphrase
#    repository: { path: /mnt/backups } # or s3, azure, gcs, sftp

# The other channels are pagerduty, telegram, smtp, webhook and command.
#alerts:
#  channels:
#    - slack: { url: { secret: slack-url } }

# Served by every node on port 8009. Create the secret with "kornakctl hash-password".
#dashboard:
#  users:
#    alice: { role: operator, password: { secret: alice.hash } }

# The nodes install their updates and reboot by themselves, one at a time.
#updates:
#  window: Wednesday 05:00
#  time_zone: UTC

# Adds apt.postgresql.org, for versions and extensions that the distribution lacks.
#apt:
#  postgresql: true

# Resets a primary's machine if it cannot be stopped in time. Setup loads softdog where there is no device.
#watchdog:
#  mode: automatic # or required

#log:
#  level: INFO
#  type: plain # or json

# Opens the cluster's ports only to its own hosts, allowed_clients and admins. SSH is never filtered.
firewall:
  admins: [] # operators and monitoring that need more than SSH, such as [10.20.0.5]
  public_ports: [] # other programs' TCP ports that stay open to the public network, such as [443]
`;

/** A file with these sections, followed by the sample's other sections as comments. */
export function commentedFile(sections: JsonRecord): string {
  const name = String(sections['cluster']);
  const secrets = `# {secret: NAME} stands for the contents of the file ${name}.secrets/NAME beside this file.`;
  const stated = yamlLines(sections).replaceAll(/:\n +(secret: [a-z].*)/g, ': { $1 }');
  const others = SAMPLE_FILE.replaceAll('my-cluster', name)
    .split('\n\n')
    .filter((part) => !Object.hasOwn(sections, /^#?(\w+):/m.exec(part)?.[1] ?? ''));
  const text = [`${SCHEMA_LINE}\n${secrets}\n${stated}`, ...others].join('\n\n');
  return `${text.trimEnd()}\n`;
}

/** Returns what to tell the user. Never overwrites a file. */
export async function writeSampleFile(path: string): Promise<string> {
  if (existsSync(path)) throw new Refusal(SETUP_ERRORS.outputExists({ path }));
  await accessing(path, () => writeFile(path, SAMPLE_FILE, { flag: 'wx' }));
  return `Wrote ${path}. Enter the names and addresses of your hosts, then run "kornakctl setup plan ${shellQuote(path)}".`;
}
