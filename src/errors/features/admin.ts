export const ADMIN_ERRORS = {};
