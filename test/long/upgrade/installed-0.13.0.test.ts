import { testTeamUpgrade } from './installed-by-team.ts';

testTeamUpgrade('0.13.0');
