// How messages name the second repository.
import { BACKUP_ERRORS } from '../../errors/features/backup.ts';
import { secondHint } from '../../errors/features/repository-error.ts';
import type { Problem } from '../../errors/problem.ts';
import type { BackupStatus } from './status.ts';

/** The same problem, with the catalog's advice for the second repository. */
export function withSecondHint<Given extends Problem>(problem: Given): Given {
  const error = Object.values(BACKUP_ERRORS).find(({ code }) => code === problem.code);
  return { ...problem, hint: (error && secondHint(error.template, problem)) ?? problem.hint };
}

export function aboutSecond(text: string): string {
  return `second repository: ${text}`;
}

/** The problems of a status end with those of the second repository. */
export function withoutSecond({ second, problems, ...status }: BackupStatus): BackupStatus {
  return { ...status, problems: problems.slice(0, problems.length - (second?.problems.length ?? 0)) };
}
