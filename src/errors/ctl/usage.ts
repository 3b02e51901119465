// The command line, prompts and local files.
import { defineError } from '../problem.ts';

export const USAGE_ERRORS = {
  internal: defineError({
    code: 'KN2001',
    message: 'internal error in kornakctl: {detail}',
    hint: 'run "kornakctl list" to see whether the command took effect, and report this bug with the stack trace',
  }),
  invalidUsage: defineError({
    code: 'KN2002',
    message: '{detail}',
    hint: 'run the command with --help to see its arguments and options',
  }),
  noInput: defineError({
    code: 'KN2003',
    message: 'standard input ended before the prompt was answered',
    hint: 'run the command in a terminal, or pass options that replace the prompts, such as --force',
  }),
  invalidAnswers: defineError({
    code: 'KN2004',
    message: 'the prompt received too many invalid answers',
    hint: 'answer y or n',
  }),
  declined: defineError({
    code: 'KN2005',
    message: 'Aborted {action}',
    hint: 'nothing was changed; answer y or pass --force to proceed',
    isPatroniText: true,
  }),
  failoverDeclined: defineError({
    code: 'KN2006',
    message: 'Aborting {action}',
    hint: 'nothing was changed; answer y or pass --force to proceed',
    isPatroniText: true,
  }),
  configFileMissing: defineError({
    code: 'KN2007',
    message: 'Provided config file {path} not existing or no read rights. Check the -c/--config-file parameter',
    hint: "pass the path of the cluster file or of a member's file, and run kornakctl as a user who can read it",
    isPatroniText: true,
  }),
  invalidConfig: defineError({
    code: 'KN2008',
    message: 'invalid configuration: {detail}',
    hint: 'correct the setting and run the command again',
  }),
  etcdNotConfigured: defineError({
    code: 'KN2009',
    message: 'no etcd address is configured',
    hint: 'run kornakctl as root on a node of the cluster, or pass -c with the cluster file or a file with an etcd3 section, or -d etcd3://HOST:PORT; for Patroni on another store, see "kornakctl migrate --help"',
  }),
  unsupportedDcs: defineError({
    code: 'KN2010',
    message: '{scheme} is not supported',
    hint: 'Kornak supports only etcd; pass -d etcd3://HOST:PORT',
  }),
  unknownDcsScheme: defineError({
    code: 'KN2011',
    message: 'Unknown dcs scheme: {scheme}',
    hint: 'pass -d etcd3://HOST:PORT',
    isPatroniText: true,
  }),
  invalidDcsUrl: defineError({
    code: 'KN2012',
    message: 'the value of -d (or DCS_URL) is not a valid address',
    hint: 'use the form etcd3://HOST:PORT/NAMESPACE',
  }),
  credentialsInDcsUrl: defineError({
    code: 'KN2013',
    message: '-d must not contain a user name or password, because other processes can read the command line',
    hint: 'set PATRONI_ETCD3_USERNAME and PATRONI_ETCD3_PASSWORD, or put them in the configuration file',
  }),
  noClusterName: defineError({
    code: 'KN2014',
    message: 'no cluster name was given',
    hint: 'pass the cluster name as an argument, or -c FILE with a scope setting',
  }),
  fileUnreadable: defineError({
    code: 'KN2015',
    message: 'could not read {file}: {detail}',
    hint: 'check the path and the permissions of the file',
  }),
  inputTooLarge: defineError({
    code: 'KN2025',
    message: '{detail}',
    hint: 'check that this is the right input; load a dump with "kornakctl dump restore", or run a large script with psql',
  }),
  editorNeedsTerminal: defineError({
    code: 'KN2016',
    message: 'cannot open an editor because standard input is not a terminal',
    hint: 'pass the changes with -s, -p, --apply or --replace',
  }),
  noEditor: defineError({
    code: 'KN2017',
    message: 'no editor was found',
    hint: 'set EDITOR, or pass the changes with -s, -p, --apply or --replace',
  }),
  editorFailed: defineError({
    code: 'KN2018',
    message: 'the editor exited with code {status}; the configuration was not changed',
    hint: 'check EDITOR, or pass the changes with -s, -p, --apply or --replace',
  }),
  invalidTime: defineError({
    code: 'KN2019',
    message: 'Unable to parse scheduled timestamp ({text}). It should be in an unambiguous format (e.g. ISO 8601)',
    hint: 'use "now" or a time such as {example}',
    isPatroniText: true,
  }),
  invalidTimeout: defineError({
    code: 'KN2020',
    message: '--timeout must be a positive duration',
    hint: 'pass a number of seconds, or a value with a unit such as 30min',
  }),
  roleAndMember: defineError({
    code: 'KN2021',
    message: '--role and --member are mutually exclusive options',
    hint: 'pass only one of them',
    isPatroniText: true,
  }),
  fileAndCommand: defineError({
    code: 'KN2022',
    message: '--file and --command are mutually exclusive options',
    hint: 'pass only one of them',
    isPatroniText: true,
  }),
  noSql: defineError({
    code: 'KN2023',
    message: 'You need to specify either --command or --file',
    hint: 'for example, pass --command "select 1"',
    isPatroniText: true,
  }),
  planRequired: defineError({
    code: 'KN2024',
    message: 'recover can only show a plan',
    hint: 'pass --plan',
  }),
} as const;
