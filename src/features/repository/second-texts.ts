// How messages name the second repository.
import type { Problem } from '../../errors/problem.ts';
import type { BackupStatus } from './status.ts';

/** Makes the commands in a hint apply to the second repository. */
export function forSecond(hint: string): string {
  return hint
    .replaceAll(/kornakctl backup (create|verify|expire|drill|keep|release)(?! --repo)/g, '$& --repo second')
    .replace('backup.retention', 'backup.second.retention');
}

export function withSecondHint(problem: Problem): Problem {
  return { ...problem, hint: forSecond(problem.hint) };
}

export function aboutSecond(text: string): string {
  return `second repository: ${text}`;
}

export function isAboutSecond(text: string): boolean {
  return text.startsWith(aboutSecond(''));
}

export function withoutSecond(status: BackupStatus): BackupStatus {
  return { ...status, second: undefined, problems: status.problems.filter(({ message }) => !isAboutSecond(message)) };
}
