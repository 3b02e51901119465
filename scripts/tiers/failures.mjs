// Failed runs in the ledger. One with a lost commit or a second primary blocks a release until a commit claims the fix.
import { git } from './checkout.mjs';
import { keptLogOf, readLedger } from './ledger.mjs';

const fixLine = ({ id }) => `Fixes-violation: ${id}`;

export const isViolation = ({ violations = [] }) => violations.length > 0;

export const isFixedIn = (commit, entry) => Boolean(git('rev-list', '-1', `--grep=^${fixLine(entry)}$`, commit, '--'));

/** Runs of any job and any code count, so that renaming a test or amending a commit clears nothing. */
export const openViolations = () => readLedger().filter((entry) => isViolation(entry) && !isFixedIn('HEAD', entry));

export const codeText = ({ commit = 'none', dirty }) => `${commit.slice(0, 8)}${dirty ? '-dirty' : ''}`;

export function failureText(entry) {
  const log = entry.id === undefined ? 'no log was kept' : keptLogOf(entry);
  return `${entry.job} on ${codeText(entry)} at ${entry.started}: ${log}`;
}

export function violationText(entry) {
  const hint = `hint: fix the cause in a commit whose message has the line "${fixLine(entry)}", and run the job again`;
  return `${entry.violations.join(' and ')} in ${failureText(entry)}\n    ${hint}`;
}
