import { defineConfig } from 'vite';

export default defineConfig({
  // Relative URLs also work below a path prefix of a reverse proxy.
  base: './',
  build: {
    outDir: '../dist/web',
    emptyOutDir: true,
    assetsDir: '.',
    // The content security policy allows no data: URLs.
    assetsInlineLimit: 0,
    modulePreload: false,
    reportCompressedSize: false,
    license: { fileName: 'LICENSES.md' },
  },
});
