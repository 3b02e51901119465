import { plainSection } from '../settings/declaration.ts';
import { flag } from '../settings/kinds.ts';

export const HISTORY_SETTINGS = plainSection({
  isEnabled: flag({
    key: 'enabled',
    default: true,
    description:
      'Keep two weeks of load, queries and sizes in the state directory. The default applies if alerts, the client probe or the dashboard are configured, as on every cluster from setup.',
  }),
})({ key: 'history', default: {}, description: "Each member's load history." });
