// KN275x: replacing the secrets of an installed cluster.
import { defineError } from '../problem.ts';

export const SECRETS_ERRORS = {
  passwordEdited: defineError({
    code: 'KN2750',
    message: '{path} has a password that the hosts do not use, and applying a file cannot change it safely',
    hint: 'to use it, rename the file to {name}.next and run "kornakctl setup replace-secrets FILE --only {kind}"; to keep the current password, delete the file',
  }),
  cannotReplace: defineError({
    code: 'KN2751',
    message: 'cannot replace secrets: {reason}',
    hint: '{remedy}, and then run this command again',
  }),
  notBegun: defineError({
    code: 'KN2752',
    message: 'no replacement of secrets is ready to be finished',
    hint: 'run the command without --finish, which begins one or continues an interrupted one',
  }),
  otherReplacement: defineError({
    code: 'KN2753',
    message: 'another replacement is in progress, for: {kinds}',
    hint: 'first complete it with "kornakctl setup {command} FILE", and with --finish if it asks for that',
  }),
  unsafeSshConfig: defineError({
    code: 'KN2754',
    message: 'the account postgres can change {path}, from which ssh would take commands to run as root',
    hint: 'move that file to a directory of root, or remove ssh.config_file from the cluster file',
  }),
  cannotRemove: defineError({
    code: 'KN2755',
    message: 'cannot remove {name}: {reason}',
    hint: 'give a path inside the secrets directory, such as users/app.password; first take a named secret out of the cluster file, and finish any replacement',
  }),
  unconfirmedRecipients: defineError({
    code: 'KN2756',
    message: 'the secrets are not shared with these recipients yet: {names}',
    hint: 'run "git pull"; to give them access, run "kornakctl setup sync-secrets FILE"; for a new cluster, first render it without the secrets section',
  }),
};
