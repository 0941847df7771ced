/** A browser client that watches a number in a service, and changes it. */
import { Effect, Stream } from "effect"
import { Replicated } from "effect-raft"
import { Counter } from "./Counter.ts"

declare const document: { title: string }

const program = Effect.gen(function*() {
  const service = yield* Counter
  yield* service.Add({ by: 1 })
  yield* Stream.runForEach(
    Replicated.watch(Counter, "Total"),
    (total) => Effect.sync(() => void (document.title = String(total)))
  )
})

Effect.runFork(Effect.provide(program, Replicated.clientHttp([Counter], { urls: ["/raft"] })))
