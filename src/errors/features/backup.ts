export const BACKUP_ERRORS = {};
