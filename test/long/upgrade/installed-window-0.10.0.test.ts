import { testStoppedWindow } from './stopped-window.ts';

testStoppedWindow('0.10.0');
