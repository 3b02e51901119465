import { testTeamUpgrade } from './installed-by-team.ts';

testTeamUpgrade('0.12.0');
