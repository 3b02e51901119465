// A job with one of these texts in its output blocks a release. Print one, or give it to `expect` as the message.
const violation = (kind: string): string => `SAFETY VIOLATION (${kind})`;

export const LOST_COMMIT = violation('lost commit');
export const SECOND_PRIMARY = violation('second primary');
