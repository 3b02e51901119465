export const DASHBOARD_ERRORS = {};
