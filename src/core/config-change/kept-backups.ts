// The periods for which backups are kept beyond the ordinary retention.
export const PERIOD_KINDS = ['weekly', 'monthly', 'yearly'] as const;
export type PeriodKind = (typeof PERIOD_KINDS)[number];
