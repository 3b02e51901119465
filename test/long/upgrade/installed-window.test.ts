import { testStoppedWindow } from './stopped-window.ts';

testStoppedWindow('0.6.0');
