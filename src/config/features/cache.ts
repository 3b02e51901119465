import { plainSection } from '../settings/declaration.ts';
import { flag } from '../settings/kinds.ts';

export const CACHE_SETTINGS = plainSection({
  warms: flag({
    key: 'warm',
    default: false,
    description:
      "Keep the pages of the primary's `shared_buffers` in the memory of the replicas that would take over. This creates the database `kornak_probe`.",
  }),
})({ key: 'cache', default: {}, description: 'Cache warming.' });
