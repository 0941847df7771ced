/** Tests both implementations under fault injection and prints the results. */
import { Console, Effect } from "effect"
import { book, bookWithRace } from "./Seats.ts"
import { investigate } from "./Workload.ts"

const program = Effect.gen(function*() {
  const correct = investigate(book, 20)
  yield* Console.log(
    `one command: ${correct.verdict} after 20 seeds, ${correct.operations.length} operations in the last`
  )
  const buggy = investigate(bookWithRace, 100)
  yield* Console.log(`check, then act: ${buggy.verdict} with seed ${buggy.seed}`)
  yield* Console.log(buggy.why)
})

Effect.runFork(program)
