import { defineError } from '../problem.ts';

export const DASHBOARD_ERRORS = {
  cannotListen: defineError({
    code: 'KN0901',
    message: 'the dashboard cannot listen on {address}: {detail}',
    hint: 'choose a free port, with kornak.dashboard.listen or "kornakctl dashboard --port"',
  }),
  loopbackWithoutUsers: defineError({
    code: 'KN0902',
    message: 'the dashboard listens on loopback instead of {address}, because no users are configured',
    hint: 'add kornak.dashboard.users; "kornakctl hash-password" creates the password hashes',
  }),
  loopbackWithoutTls: defineError({
    code: 'KN0903',
    message: 'the dashboard listens on loopback instead of {address}, because it has no TLS certificate',
    hint: 'set kornak.dashboard.certfile and keyfile, or restapi.certfile',
  }),
  unusableCertificate: defineError({
    code: 'KN0904',
    message: 'the dashboard cannot use the certificate {path}: {detail}',
    hint: 'check that the certificate and its key are readable PEM files and belong together',
  }),
  notBuilt: defineError({
    code: 'KN0905',
    message: "the dashboard's pages are missing from {directory}",
    hint: 'run "npm run build" in a checkout, or reinstall the package',
  }),
  unknownHost: defineError({
    code: 'KN0906',
    message: 'the dashboard is not served under the name {name}',
    hint: 'use its IP address, or add the name to kornak.dashboard.host_names',
  }),
  crossSite: defineError({
    code: 'KN0907',
    message: "the request did not come from the dashboard's own page",
    hint: 'reload the page and try again',
  }),
  loginRequired: defineError({
    code: 'KN0908',
    message: 'you are not logged in, or your session has ended',
    hint: 'log in again',
  }),
  wrongPassword: defineError({
    code: 'KN0909',
    message: 'the user name or the password is wrong',
    hint: 'try again, or ask an administrator for a new password',
  }),
  tooManyLogins: defineError({
    code: 'KN0910',
    message: 'too many failed logins',
    hint: 'try again in {seconds} seconds',
  }),
  viewerOnly: defineError({
    code: 'KN0911',
    message: 'user {user} has the viewer role and cannot change the cluster',
    hint: 'log in as an operator',
  }),
  noUsers: defineError({
    code: 'KN0912',
    message: 'nobody can log in to the dashboard, because no users are configured',
    hint: 'add kornak.dashboard.users, or run "kornakctl dashboard", which prints a temporary login',
  }),
  invalidRequest: defineError({
    code: 'KN0913',
    message: 'the request is invalid: {detail}',
    hint: 'reload the page; it may be from another version of Kornak',
  }),
  tooLarge: defineError({
    code: 'KN0914',
    message: 'the request is larger than 256 KiB',
    hint: 'use "kornakctl edit-config" for a configuration of this size',
  }),
  tooManyStreams: defineError({
    code: 'KN0915',
    message: 'the dashboard already serves {count} browsers',
    hint: "close some of them, or open another member's dashboard",
  }),
  busy: defineError({
    code: 'KN0916',
    message: 'another action is still running: {title}, started by {user}',
    hint: 'wait until it has finished',
  }),
  actionFailed: defineError({
    code: 'KN0917',
    message: 'the action did not succeed: {detail}',
    hint: 'check the Overview and Events pages before you try again',
  }),
  noMemberAnswers: defineError({
    code: 'KN0918',
    message: 'no answer from {name}',
    hint: 'check that the agent is running, and that its REST API is reachable from the dashboard',
  }),
  configChanged: defineError({
    code: 'KN0919',
    message: 'the configuration has changed since you began to edit it',
    hint: 'copy your changes, discard the draft, and edit the current version',
  }),
  unfitCandidate: defineError({
    code: 'KN0920',
    message: '{name} cannot take over now',
    hint: 'choose another candidate; "kornakctl explain --candidates" gives the reason',
  }),
  stopped: defineError({
    code: 'KN0921',
    message: 'the dashboard stopped while the action was running',
    hint: 'check the state of the cluster; "kornakctl restart CLUSTER --rolling" resumes a rolling restart',
  }),
  unusablePassword: defineError({
    code: 'KN0922',
    message: 'the password {detail}',
    hint: 'enter one line of 8 to 1024 characters',
  }),
  internal: defineError({
    code: 'KN0923',
    message: 'the dashboard failed unexpectedly',
    hint: 'its log has the details; please report them',
  }),
};
