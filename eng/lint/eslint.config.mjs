import js from '@eslint/js';
import globals from 'globals';

export default [
  js.configs.recommended,
  { rules: { eqeqeq: 'error', 'no-var': 'error', 'prefer-const': 'error' } },
  { files: ['**/Dashboard/**/*.js'], languageOptions: { globals: globals.browser } },
  { files: ['tests/**/*.{js,mjs,cjs}', 'eng/**/*.{js,mjs,cjs}'], languageOptions: { globals: globals.node } },
  { files: ['tests/Wiber.BrowserTests/**/*.{js,mjs,cjs}'], languageOptions: { globals: globals.browser } },
];
