import { testStoppedWindow } from './stopped-window.ts';

testStoppedWindow('0.9.0');
