import { testStoppedWindow } from './stopped-window.ts';

testStoppedWindow('0.7.0');
