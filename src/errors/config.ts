// KN3xxx: configuration. There is one code for each kind of mistake, and the message names that kind in the reference. A finding prints
// `{detail}` (the setting, the reason and the position), its own remedy or else the hint, and the code.
import { defineError } from './problem.ts';

export const CONFIG_ERRORS = {
  // Files and YAML.
  unreadableFile: defineError({
    code: 'KN3001',
    message: 'cannot read the configuration: {detail}',
    hint: 'check the path, and that this user may read it',
  }),
  noConfiguration: defineError({
    code: 'KN3002',
    message: 'no configuration: {detail}',
    hint: 'name a file that has settings, or set PATRONI_CONFIGURATION',
  }),
  invalidEncoding: defineError({
    code: 'KN3003',
    message: 'invalid encoding: {detail}',
    hint: 'save the file as UTF-8',
  }),
  strayCharacter: defineError({
    code: 'KN3004',
    message: 'unexpected character: {detail}',
    hint: 'retype the line; word processors and web pages insert such characters',
  }),
  yamlSyntax: defineError({
    code: 'KN3005',
    message: 'YAML syntax error: {detail}',
    hint: 'correct the line; indent with spaces, and quote values that contain punctuation',
  }),
  notClosed: defineError({
    code: 'KN3006',
    message: 'unclosed quote or bracket: {detail}',
    hint: 'add the closing quote, bracket or brace',
  }),
  limitExceeded: defineError({
    code: 'KN3007',
    message: 'limit exceeded: {detail}',
    hint: 'make the configuration smaller; docs/operate/configuration.md lists the limits',
  }),
  duplicateKey: defineError({ code: 'KN3008', message: 'duplicate key: {detail}', hint: 'remove one of the two' }),
  unreadFile: defineError({
    code: 'KN3009',
    message: "Patroni's file was changed, but is not read: {detail}",
    hint: "make the change in the agent's own file, or rename Patroni's",
  }),

  // Keys and values.
  missingKey: defineError({
    code: 'KN3101',
    message: 'missing setting: {detail}',
    hint: 'add the setting; docs/reference/config.md describes it',
  }),
  invalidValue: defineError({
    code: 'KN3102',
    message: 'invalid value: {detail}',
    hint: 'correct the value; docs/reference/config.md lists the types and ranges',
  }),
  ambiguousValue: defineError({
    code: 'KN3103',
    message: 'ambiguous value: {detail}',
    hint: 'put the value in quotes if it is text',
  }),
  unknownKey: defineError({
    code: 'KN3104',
    message: 'unknown key: {detail}',
    hint: 'check its spelling and indentation, or remove it',
  }),
  unknownVariable: defineError({
    code: 'KN3105',
    message: 'unknown environment variable: {detail}',
    hint: 'check its spelling, or unset it',
  }),
  clusterWideSetting: defineError({
    code: 'KN3106',
    message: "cluster-wide setting in a member's file: {detail}",
    hint: 'set it with kornakctl edit-config, or in bootstrap.dcs for a new cluster',
  }),
  ignoredSetting: defineError({ code: 'KN3107', message: 'setting has no effect: {detail}', hint: 'remove it' }),
  conflictingSettings: defineError({
    code: 'KN3108',
    message: 'conflicting settings: {detail}',
    hint: 'change or remove one of them',
  }),
  unsupportedSetting: defineError({
    code: 'KN3109',
    message: 'unsupported setting: {detail}',
    hint: 'remove it; docs/reference/patroni-differences.md lists the differences from Patroni',
  }),
  defaultUsed: defineError({
    code: 'KN3110',
    message: 'a default is used: {detail}',
    hint: 'set the value explicitly to confirm it',
  }),
  unusableConnectAddress: defineError({
    code: 'KN3111',
    message: 'other hosts cannot use this address: {detail}',
    hint: 'set connect_address to an address at which the other members reach this host',
  }),
  doubtfulSetting: defineError({
    code: 'KN3112',
    message: 'setting may not work as intended: {detail}',
    hint: 'check that this is what you want',
  }),
  cannotBootstrap: defineError({
    code: 'KN3113',
    message: 'this member cannot create a cluster: {detail}',
    hint: 'add or correct the bootstrap section, or run kornakctl bootstrap',
  }),
  invalidParameter: defineError({
    code: 'KN3114',
    message: 'invalid PostgreSQL parameter: {detail}',
    hint: 'check the name and value in the manual of the installed PostgreSQL version',
  }),
  moreWarnings: defineError({
    code: 'KN3115',
    message: 'too many warnings: {detail}',
    hint: 'fix the warnings shown, then run kornak --validate-config again',
  }),

  // Security.
  unknownSecurityKey: defineError({
    code: 'KN3201',
    message: 'unknown security setting: {detail}',
    hint: 'correct its spelling or position; until then it protects nothing',
  }),
  ineffectiveSecurity: defineError({
    code: 'KN3202',
    message: 'security setting is not in effect: {detail}',
    hint: 'add the setting that it depends on; until then it protects nothing',
  }),
  unverifiedEtcd: defineError({
    code: 'KN3203',
    message: "a check of etcd's certificate is turned off: {detail}",
    hint: 'give etcd a certificate that names its hosts, put its CA into etcd3.cacert, and remove this setting',
  }),

  // Checks against this host.
  unusablePath: defineError({
    code: 'KN3301',
    message: 'unusable file or directory: {detail}',
    hint: 'correct the path, or give this user access to it',
  }),
  unusableDataDirectory: defineError({
    code: 'KN3302',
    message: 'unusable data directory: {detail}',
    hint: 'set postgresql.data_dir to an empty directory or to a PostgreSQL data directory',
  }),
  unusableProgram: defineError({
    code: 'KN3303',
    message: 'missing or unusable program: {detail}',
    hint: 'install the program, make it executable, or correct its path',
  }),
  versionMismatch: defineError({
    code: 'KN3304',
    message: 'PostgreSQL version mismatch: {detail}',
    hint: 'set postgresql.bin_dir to the programs of the version that created the data directory',
  }),
  unusablePort: defineError({
    code: 'KN3305',
    message: 'cannot listen: {detail}',
    hint: 'choose a free port on an address of this host',
  }),
  etcdUnreachable: defineError({
    code: 'KN3306',
    message: 'etcd is unreachable: {detail}',
    hint: 'start etcd, correct the address, or check the firewall',
  }),
} as const;
