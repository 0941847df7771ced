import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { temporaryDirectory } from "../../../test/fixtures/temporaryDirectory.ts"
import { checkLinearizable } from "./Clients.ts"
import { Maelstrom } from "./Maelstrom.ts"

const ids = ["n0", "n1", "n2"]

it.live(
  "no acknowledged write is lost when nodes are killed and restarted from their files",
  () =>
    Effect.gen(function*() {
      const seed = 20_262
      const directory = yield* temporaryDirectory
      const maelstrom = yield* Maelstrom.make({ seed, ids, args: ["--data", directory] })
      yield* maelstrom.startAll
      const restart = Effect.fnUntraced(function*(id: string) {
        yield* maelstrom.kill(id)
        yield* Effect.sleep(500)
        yield* maelstrom.start(id)
        yield* Effect.sleep(500)
      })

      const seen = yield* checkLinearizable(
        maelstrom,
        seed,
        Effect.gen(function*() {
          yield* Effect.sleep(500)
          yield* restart(maelstrom.leader.id)
          yield* restart(maelstrom.random.pick(ids))
          yield* Effect.forEach(ids, restart, { concurrency: "unbounded" })
        })
      )

      assert.isAbove(seen.get("Ok true")?.length ?? 0, 20)
    })
)
