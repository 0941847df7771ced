/** A watch sleeps while a write leaves its reads unchanged, and is never stale. */
import type { Row } from "./Mutant.ts"

const test = "test/watches/differential.search.test.ts"
const unit = "packages/raft/test/internal/service/watch/readSets.test.ts"

export const watches: ReadonlyArray<Row> = [
  {
    name: "watch-misses-a-removed-row",
    file: "raft/changedParts.ts",
    find: ", ...newEntries(after.root, before.root)]",
    replace: "]",
    removes: "reruns the watches of a removed row, and of a row's old index keys",
    test
  },
  {
    name: "watch-result-holds-a-proxy",
    file: "raft/stateView.ts",
    find: "if (path !== undefined) this.#exposed.add(path)",
    replace: "",
    removes: "reruns a query whose result holds a table after each change of that table",
    test: unit
  },
  {
    name: "write-reruns-every-watch",
    file: "raft/readSets.ts",
    find: "if (this.#compared === undefined) return",
    replace: "if (this.#floor >= 0) return",
    removes: "reruns only the watches that have read what a write has changed",
    test: unit
  }
]
