// Connection settings for applications.
import { defineError } from '../problem.ts';

export const CONNECT_ERRORS = {
  unreadableEndpoints: defineError({
    code: 'KN2280',
    message: "cannot read the cluster's addresses from {path}: {reason}",
    hint: 'run "kornakctl setup apply" to write the file again',
  }),
} as const;
