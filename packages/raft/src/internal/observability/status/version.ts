/** The version of all packages. Browsers cannot read it from a `package.json`; a test checks that those agree. */
export const release = "0.14.0"
