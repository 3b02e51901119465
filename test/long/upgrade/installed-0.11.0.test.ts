import { testTeamUpgrade } from './installed-by-team.ts';

testTeamUpgrade('0.11.0');
