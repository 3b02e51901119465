import { testStoppedWindow } from './stopped-window.ts';

testStoppedWindow('0.11.0');
