/** The release of effect-raft. A test compares it with `package.json`, which browsers cannot read. */
export const release = "0.0.0"
