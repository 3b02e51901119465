export { CountingWriter } from '../../src/lab/writer/counting-writer.ts';
