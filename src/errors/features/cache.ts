import { defineError } from '../problem.ts';

export const CACHE_ERRORS = {
  noList: defineError({
    code: 'KN0560',
    message: '{member} cannot list its buffers: {detail}',
    hint: "cache warming needs PostgreSQL's module pg_buffercache, and kornak.cache.warm on every member",
  }),
};
