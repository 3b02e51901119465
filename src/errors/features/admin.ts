import { defineError } from '../problem.ts';

export const ADMIN_ERRORS = {
  invalidName: defineError({
    code: 'KN0701',
    message: '{name} cannot be used as a name: {reason}',
    hint: 'choose another name; a letter outside ASCII takes 2 to 4 bytes',
  }),
  invalidPassword: defineError({
    code: 'KN0702',
    message: 'the password cannot be used: {reason}',
    hint: 'give one line of UTF-8 text at the prompt, on standard input or in a file',
  }),
  roleConflict: defineError({
    code: 'KN0703',
    message: 'role "{name}" already exists with other rights: {difference}',
    hint: 'choose another name, or change or drop the role first; "kornakctl user list" shows its rights',
  }),
  otherPassword: defineError({
    code: 'KN0704',
    message: 'user "{name}" already exists, and its stored password is not this one',
    hint: 'change it with "kornakctl user password"',
  }),
  noUser: defineError({
    code: 'KN0705',
    message: 'there is no user "{name}"',
    hint: '"kornakctl user list" shows the users; names are case-sensitive',
  }),
  userInUse: defineError({
    code: 'KN0706',
    message: 'user "{name}" owns objects or has privileges in: {databases}',
    hint: 'in each of these databases, run REASSIGN OWNED and then DROP OWNED for the user',
  }),
  databaseNotPrepared: defineError({
    code: 'KN0707',
    message: 'database "{database}" {reason}',
    hint: 'run "kornakctl database create" first; it also adds the roles to an existing database',
  }),
  otherOwner: defineError({
    code: 'KN0708',
    message: 'database "{database}" is owned by "{owner}", a role that Kornak did not create',
    hint: 'use --access read-write, or grant that role to the user with SQL',
  }),
  agentRole: defineError({
    code: 'KN0709',
    message: 'the agents log in as "{name}", so this command cannot change it',
    hint: 'change its password with "kornakctl secrets rotate"',
  }),
  unusableAuthority: defineError({
    code: 'KN0720',
    message: 'the CA cannot issue certificates: {reason}',
    hint: 'give a valid CA certificate and its unencrypted key, or create a new CA with "kornakctl tls init" in another directory',
  }),
  invalidHost: defineError({
    code: 'KN0721',
    message: '{host} is not a host name or an IP address',
    hint: 'write it without a scheme or a port, such as db.example.com or 10.0.0.5',
  }),
  invalidNetwork: defineError({
    code: 'KN0740',
    message: '{text} is not an IP address or a network',
    hint: 'write an address such as 10.0.0.5, or a network such as 10.0.0.0/24',
  }),
  invalidPort: defineError({
    code: 'KN0741',
    message: '{port} is not a port number',
    hint: 'use a whole number from 1 to 65535',
  }),
};
