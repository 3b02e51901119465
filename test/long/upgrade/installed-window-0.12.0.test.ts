import { testStoppedWindow } from './stopped-window.ts';

testStoppedWindow('0.12.0');
