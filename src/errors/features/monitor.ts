export const MONITOR_ERRORS = {};
