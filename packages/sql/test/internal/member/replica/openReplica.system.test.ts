import { assert, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { MemoryNetwork } from "effect-raft"
import { temporaryDirectory } from "../../../../../../test/fixtures/temporaryDirectory.ts"
import { members, start } from "../../../nodes.ts"

// No caller on the reading member waits for these writes, so its pipeline buffers them.
it.live("a query sees the preceding write of another member", () =>
  Effect.gen(function*() {
    const directory = yield* temporaryDirectory
    const network = Layer.succeedContext(yield* Layer.build(MemoryNetwork.layer()))
    const [writing, reading] = yield* Effect.forEach(members, ({ id }) => start(directory, network, id), {
      concurrency: 3
    })
    yield* writing!.sql`CREATE TABLE t (n)`
    for (let n = 1; n <= 20; n++) {
      yield* writing!.sql`INSERT INTO t VALUES (${n})`
      assert.lengthOf(yield* reading!.sql`SELECT n FROM t`, n)
    }
  }).pipe(Effect.scoped))
