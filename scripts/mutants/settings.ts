/** Mutants of the rules that keep a node from running with other settings than it was given. */
import type { Row } from "./Mutant.ts"

export const settings: ReadonlyArray<Row> = [
  {
    name: "typo-in-a-fallback-provider-is-ignored",
    file: "raft/Environment.ts",
    find: "[load, ...yield* FallbackProviders.of(provider)]",
    replace: "[load]",
    removes: "checks the variables of each combined provider",
    test: "packages/raft/test/Environment.test.ts"
  }
]
