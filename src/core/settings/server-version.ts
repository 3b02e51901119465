/** Converts a version to server_version_num: 15.4 is 150004, and 9.6.24 is 90624. undefined if it is not a version. */
export function serverVersionFrom(text: string): number | undefined {
  const match = /^(\d{1,2})\.(\d{1,4})(?:\.(\d{1,2}))?$/.exec(text.trim());
  if (match === null) return undefined;
  const major = Number(match[1]);
  const second = Number(match[2]);
  const third = match[3];
  if (major >= 10) return third === undefined ? major * 10_000 + second : undefined;
  return third === undefined ? undefined : major * 10_000 + second * 100 + Number(third);
}
