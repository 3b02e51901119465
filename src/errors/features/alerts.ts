export const ALERTS_ERRORS = {};
