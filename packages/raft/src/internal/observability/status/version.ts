/** The effect-raft version. It duplicates `package.json`, which browsers cannot read; a test compares the two. */
export const release = "0.0.0"
