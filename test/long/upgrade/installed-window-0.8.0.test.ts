import { testStoppedWindow } from './stopped-window.ts';

testStoppedWindow('0.8.0');
