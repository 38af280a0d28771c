import { createRequire } from 'node:module';

// lint.py installs the packages in the build directory.
const require = createRequire(new URL('../target/ci/eslint/', import.meta.url));

export default [
  require('@eslint/js').configs.recommended,
  { languageOptions: { globals: require('globals').browser } },
];
