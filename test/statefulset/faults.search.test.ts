/** A sample of the search. `main.ts` runs any range of seeds. */
import { it } from "@effect/vitest"
import * as Seeds from "../fixtures/Seeds.ts"
import { search } from "./Search.ts"

it.each(Seeds.keeping([62, 76], Seeds.several(20, 100)))(
  "keeps one cluster and all writes under random faults, seed %i",
  (seed) => {
    search(seed)
  }
)
