import { testTeamUpgrade } from './installed-by-team.ts';

testTeamUpgrade('0.9.0');
