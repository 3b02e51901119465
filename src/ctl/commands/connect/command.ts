import { InvalidArgumentError } from 'commander';
import { DRIVER_NAMES } from '../../../client/connect/choices.ts';
import { command, type FlagsOf } from '../../command-definition.ts';
import { collectList, JSON_OBJECT, upTo } from '../../shared-options.ts';

export const connectCommand = command('connect [cluster]', {
  group: 'Everyday commands',
  summary: 'Print connection settings for Django, JDBC and others',
  examples: ['--driver django --pooled'],
  page: 'docs/connect/connecting.md',
  placement: 'reads',
  options: {
    '--driver <name>': { help: 'the driver or framework (default: psql)', choices: DRIVER_NAMES },
    '--pooled': { help: 'connect through PgBouncer', conflicts: ['readOnly'] },
    '--read-only': 'connect to the replicas',
    '--user <name>': { help: 'the user (default: the first in the cluster file, or postgres)', parse: oneLine },
    '--database <name>': { help: "the database (default: the user's, or postgres)", parse: oneLine },
    '--ca-file <path>': {
      help: "where the application's machine has the CA certificate (default: where this one has it)",
      parse: oneLine,
      path: 'text',
    },
    '--host <host[:port]>': {
      help: 'use this load balancer or proxy; repeat it, or use commas, for several',
      parse: collectList,
    },
    '--host-list': { help: 'list the proxy hosts instead of the load balancer or virtual IP', conflicts: ['host'] },
    '--local-proxy': {
      help: "print haproxy.cfg for the application's machine or, with --driver, the settings for it; --host names the hosts to prefer",
      conflicts: ['hostList'],
    },
    '--local-port <port>': {
      help: "the first of the local proxy's three ports (default: the cluster's ports)",
      parse: upTo(65_533),
      implies: { localProxy: true },
    },
    ...JSON_OBJECT,
  },
}).run(async ({ cluster, ...flags }, session, { globals }) =>
  (await import('./connect.ts')).connect(cluster, flags, session, globals.configFile),
);

export type ConnectFlags = FlagsOf<typeof connectCommand>;

function oneLine(text: string): string {
  if (!/^\P{Cc}+$/u.test(text)) throw new InvalidArgumentError('It must not be empty or contain control characters.');
  return text;
}
