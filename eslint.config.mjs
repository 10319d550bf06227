// The rules of scripts/lint for JavaScript and TypeScript.  scripts/lib/lint-tools has the packages.

import js from '@eslint/js';
import { defineConfig } from 'eslint/config';
import globals from 'globals';
import typescript from 'typescript-eslint';

export default defineConfig(
    js.configs.recommended,
    {
        ignores: ['console/**', 'scripts/lib/site-tools/**'],
        languageOptions: { globals: globals.node },
    },
    {
        files: ['console/**', 'scripts/lib/site-tools/**', 'test/clients/console/**'],
        languageOptions: { globals: globals.browser },
    },
    {
        files: ['**/*.ts'],
        extends: [typescript.configs.recommendedTypeChecked],
        languageOptions: { parserOptions: { projectService: true } },
    },
);
