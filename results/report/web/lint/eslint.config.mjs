// For the TypeScript files that `scripts/check --new` selects.
import js from '@eslint/js';
import typescript from 'typescript-eslint';

export default [js.configs.recommended, ...typescript.configs.recommended];
