export const RESTORE_ERRORS = {};
