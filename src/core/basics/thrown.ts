// What can be said about anything that was thrown.

export function reasonOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** Such as ENOENT, or an SQLSTATE. */
export function codeOf(error: unknown): string | undefined {
  return error instanceof Error && 'code' in error && typeof error.code === 'string' ? error.code : undefined;
}

export function hasCode(error: unknown, ...codes: readonly string[]): boolean {
  return codes.includes(codeOf(error) ?? '');
}
